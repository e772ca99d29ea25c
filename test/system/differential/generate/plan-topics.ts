/**
 * Topics in which one text gets another plan or other columns from run to run, which a prepared statement can miss.
 *
 * @module
 */

import { compose, type Fragment, fragment, type Trait } from "../program.ts";
import { LEAVES_NOTHING, setters } from "./session-topics.ts";
import { all, type Series, type Topic, withEach } from "./topic.ts";

/** They differ in the names, the types or the number of their columns. */
const QUERIES: readonly string[] = [
  "n, n > 1 as flag",
  "n as id, n > 1 as active",
  "'A-' || n as n, n * 250 as flag",
  "n::text",
].map((columns) => `select ${columns} from generate_series(1, 40) as n`);

function withEachQuery(start: string, traits: readonly Trait[]): Fragment[] {
  return QUERIES.map((query) => fragment(`${start} ${query}`, traits));
}

/** The statements of the series also occur alone. */
function topicOf(...series: readonly Series[]): Topic {
  return {
    series,
    statements: series.flatMap(({ open, use, close }) => [open, use, close].flat()),
  };
}

const cursors: Topic = topicOf({
  open: [
    ...withEachQuery("declare page cursor for", ["local"]),
    ...withEachQuery("declare page cursor with hold for", ["session"]),
    fragment("declare page cursor for select * from item where id >= ¤ order by id", ["local"], 1),
  ],
  use: all(["ordered", "parsed"], "fetch 2 from page", "fetch page"),
  close: all(["ordered"], "close page"),
}, {
  open: withEachQuery("prepare report as", ["session"]),
  use: all([...LEAVES_NOTHING, "parsed"], "execute report"),
  close: all(LEAVES_NOTHING, "deallocate report"),
});

/** A generic plan does not know the parameter, and so finds no index that has the predicate. */
function upsert(target: string, ...values: readonly unknown[]): Fragment[] {
  const text = `insert into shop.member as m (email, team) values ('ann', 1) on conflict ${target}`;
  return [
    `${text} do nothing`,
    `${text} do update set logins = m.logins + 1 returning logins`,
    `with w as (${text} do update set logins = m.logins + 1 returning logins) select * from w`,
  ].flatMap((each) => withEach(each, ["writes", "ordered", "parsed"], ...values));
}

const partialIndexes: Topic = {
  statements: [
    ...upsert("(email) where deleted = ¤", false, "f"),
    ...upsert("(team) where team > ¤", 0, 5, -1),
    ...withEach("select logins from shop.member where deleted = ¤", ["ordered"], false),
    ...withEach("delete from shop.member where team > ¤", ["writes", "ordered"], 0),
  ],
};

/** The order of the numbers shows the plan: an index scan gives them ascending, and any other scan descending. */
const SCANS: readonly Fragment[] = [
  fragment("array(select n from public.descending where n in (1, 2))", ["parsed"]),
  fragment("array(select n from public.descending where n in (1, ¤))", ["parsed"], 2),
];

const plannerSettings: Topic = {
  expressions: SCANS,
  ...topicOf({
    warmsUp: true,
    open: [
      ...setters("enable_indexscan", "off", "on"),
      ...setters("random_page_cost", "1000"),
      ...setters("plan_cache_mode", "force_custom_plan"),
    ],
    use: SCANS.map((scan) => compose`select ${scan} as v`),
    close: [fragment("reset all", LEAVES_NOTHING), fragment("show enable_indexscan")],
  }),
};

export const PLAN_TOPICS: readonly Topic[] = [cursors, partialIndexes, plannerSettings];
