/**
 * A titled list of names and values.
 *
 * @module
 */

import type { JSX } from "preact";

interface FactsProps {
  readonly title: string;
  /** An empty value is left out. */
  readonly facts: Readonly<Record<string, string | number>>;
}

export function Facts({ title, facts }: FactsProps): JSX.Element {
  return (
    <section class="facts">
      <h2>{title}</h2>
      <dl>
        {Object.entries(facts).map(([name, value]) =>
          value !== "" && (
            <div key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </div>
          )
        )}
      </dl>
    </section>
  );
}
