// @ts-check
const { sql } = require("drizzle-orm");
const p = require("drizzle-orm/pg-core");

const later = process.env.VERSION === "2";
const billing = p.pgSchema("billing");
const state = billing.enum("state", later ? ["open", "paid"] : ["open"]);
const size = p.pgEnum("size", ["small", "large"]);

const orders = p.pgTable("orders", {
  id: p.serial().primaryKey(),
  code: p.uuid().defaultRandom().notNull().unique(),
  name: p.varchar({ length: 40 }).default("none"),
  size: size().default("small"),
  details: p.jsonb().default({}),
  tags: p.text().array(),
  placed: p.timestamp({ withTimezone: true }).defaultNow(),
  ...(later && { urgent: p.boolean().default(false).notNull() }),
});

const bills = billing.table(
  "orders",
  {
    id: p.integer().primaryKey().generatedAlwaysAsIdentity(),
    origin: p.integer().references(() => orders.id, { onDelete: "cascade" }),
    state: state().default("open"),
    total: p.numeric({ precision: 10, scale: 2 }),
  },
  (t) => [p.index("by_origin").on(t.origin), p.check("positive", sql`${t.total} > 0`)],
);

const lines = billing.table("lines", { bill: p.integer().notNull(), line: p.serial() }, (t) => [
  p.primaryKey({ columns: [t.bill, t.line] }),
]);

module.exports = { billing, state, size, orders, bills, lines };
