import { withHoldfast } from "holdfast/pg";
import { DataTypes, type Model, Sequelize } from "sequelize";
import { type Backend, tryRoutes } from "./routes.ts";

await tryRoutes((url, holdfast) => {
  const sequelize = new Sequelize(url, {
    dialectModule: withHoldfast(holdfast),
    define: { timestamps: false, freezeTableName: true },
    logging: false,
  });
  const backend = sequelize.define<Model & Backend>("backend", { replica: DataTypes.INTEGER });
  const notes = sequelize.define("notes", { text: DataTypes.TEXT });
  return {
    readBackend: () => backend.findAll(),
    write: (text) => notes.findOrCreate({ where: { text } }), // a transaction with a temporary function
    find: (text) => notes.findAll({ where: { text } }),
    close: () => sequelize.close(),
  };
});
