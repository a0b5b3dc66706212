// A small application for each of Node's tools: node.js TOOL. The connection is in PG* variables.
const assert = require('assert');
const { Pool } = require('pg');

const same = assert.deepStrictEqual;
const at = new Date('2026-03-01T10:00:00.120Z');
const hour = [new Date('2026-03-01T09:30:00Z'), new Date('2026-03-01T10:30:00Z')];
const { PGHOST: host, PGPORT: port, PGUSER: username, PGPASSWORD: password, PGDATABASE: database } =
  process.env;
const login = { host, port: Number(port), username, password, database };

const tools = {
  async 'postgres.js'() {
    const { default: postgres = require('postgres') } = require('postgres');
    const sql = postgres({ ...login, max: 1 });
    await sql`CREATE TABLE item (id serial PRIMARY KEY, at timestamptz, ok boolean, doc jsonb)`;
    await sql`INSERT INTO item (at, ok, doc) VALUES (${at}, ${true}, ${{ a: 1 }})`;
    const read = async () => [...await sql`SELECT * FROM item
      WHERE at BETWEEN ${hour[0]} AND ${hour[1]} AND id = ANY (${[1, 2]}) LIMIT ${5}`];
    same(await read(), [{ id: 1, at, ok: true, doc: { a: 1 } }]);
    await sql`ALTER TABLE item DROP COLUMN ok, ADD COLUMN n int DEFAULT 7`;
    same(await read(), [{ id: 1, at, doc: { a: 1 }, n: 7 }]);
  },

  async knex() {
    const db = require('knex')({ client: 'pg', connection: { host } });
    const steps = {
      a: (k) => k.schema.createTable('person', (t) => {
        t.increments();
        t.string('name').notNullable().unique().comment('As printed');
        t.uuid('token').defaultTo(k.fn.uuid());
        t.timestamps(true, true);
      }).createTable('sale', (t) => {
        t.integer('person').references('person.id').onDelete('CASCADE').index();
        t.decimal('price', 8, 2);
        t.enu('state', ['open', 'paid'], { useNative: true, enumName: 'state' }).defaultTo('open');
      }),
    };
    const migrationSource = {
      getMigrations: async () => Object.keys(steps),
      getMigrationName: (name) => name,
      getMigration: (name) => ({ up: steps[name], down() {} }),
    };
    await db.migrate.latest({ migrationSource });
    same(await db('person').insert({ name: 'Ann', created_at: at }).returning('id'), [{ id: 1 }]);
    await db('sale').insert([{ person: 1, price: 0.1 }, { person: 1, price: 0.2, state: 'paid' }]);
    steps.b = (k) => k.schema.alterTable('person', (t) => {
      t.text('name').nullable().alter();
      t.dropUnique('name');
      t.renameColumn('created_at', 'at');
      t.boolean('ok').notNullable().defaultTo(true);
    });
    await db.migrate.latest({ migrationSource });
    same(await db('person').whereBetween('at', hour).select('at', 'ok'), [{ at, ok: true }]);
    same(await db('sale').select('person').sum('price').groupBy(1), [{ person: 1, sum: '0.30' }]);
  },

  async kysely() {
    const { Kysely, PostgresDialect, Migrator, sql } = require('kysely');
    const { jsonArrayFrom } = require('kysely/helpers/postgres');
    const db = new Kysely({ dialect: new PostgresDialect({ pool: new Pool() }) });
    const steps = {};
    const migrate = async (name, up) => {
      steps[name] = { up: (k) => up(k.schema).execute() };
      const migrator = new Migrator({ db, provider: { getMigrations: async () => steps } });
      assert.ifError((await migrator.migrateToLatest()).error);
    };
    await migrate('a', (s) => s.createTable('item').addColumn('id', 'serial', (c) => c.primaryKey())
      .addColumn('at', 'timestamp', (c) => c.defaultTo(sql`now()`)).addColumn('n', 'integer'));
    await db.insertInto('item').values([{ at, n: 1 }, { n: 2 }]).execute();
    await migrate('b', (s) => s.alterTable('item').alterColumn('n', (c) => c.setDataType('text')));
    const all = jsonArrayFrom(db.selectFrom('item').select('n').orderBy('id')).as('all');
    same(await db.selectFrom('item').select(['at', all]).where('at', 'in', [at]).execute(),
      [{ at, all: [{ n: '1' }, { n: '2' }] }]);
  },

  async sequelize() {
    const { Sequelize, DataTypes: T, Op } = require('sequelize');
    const db = new Sequelize({ ...login, dialect: 'postgres', logging: false });
    const define = (more) => {
      const Person = db.define('Person', { name: { type: T.STRING, unique: true }, ...more });
      const Sale = db.define('Sale', {
        at: T.DATE, price: T.DECIMAL(8, 2), state: T.ENUM('open', 'paid'), doc: T.JSONB,
      });
      Person.hasMany(Sale);
      return { Person, Sale };
    };
    let { Person, Sale } = define();
    await db.sync();
    await (await Person.create({ name: 'Ann' })).createSale({ at, price: 2.5, doc: { a: 1 } });
    await assert.rejects(Person.create({ name: 'Ann' }), { fields: { name: 'Ann' } });
    ({ Person, Sale } = define({ ok: { type: T.BOOLEAN, defaultValue: true } }));
    await db.sync({ alter: true });
    const where = { at: { [Op.between]: hour }, doc: { a: 1 } };
    const ann = await Person.findOne({ include: { model: Sale, where } });
    same([ann.id, ann.ok, ann.Sales[0].at, ann.Sales[0].price], [1, true, at, '2.50']);
  },

  async typeorm() {
    const { DataSource, EntitySchema, Between } = require('typeorm');
    const start = (states, more) => new DataSource({
      ...login, type: 'postgres', synchronize: true,
      entities: [new EntitySchema({
        name: 'person',
        columns: {
          id: { type: 'uuid', primary: true, generated: 'uuid' },
          name: { type: String, unique: true },
          joined: { type: 'timestamp', createDate: true }, ...more,
        },
      }), new EntitySchema({
        name: 'sale',
        columns: {
          id: { type: Number, primary: true, generated: true }, at: { type: 'timestamptz' },
          state: { type: 'enum', enum: states, default: 'open' },
        },
        indices: [{ columns: ['at'] }],
        relations: { person: { type: 'many-to-one', target: 'person', onDelete: 'CASCADE' } },
      })],
    }).initialize();
    let db = await start(['open']);
    await db.manager.save('sale', { at, person: await db.manager.save('person', { name: 'Ann' }) });
    db = await start(['open', 'paid'], { ok: { type: Boolean, default: true } });
    same((await db.driver.createSchemaBuilder().log()).upQueries, []);
    const sale = await db.manager.findOne('sale',
      { where: { at: Between(...hour) }, relations: { person: true } });
    same([sale.id, sale.at, sale.state, sale.person.ok], [1, at, 'open', true]);
  },

  async drizzle() {
    const kit = require('drizzle-kit/api');
    const p = require('drizzle-orm/pg-core');
    const { between, eq, relations } = require('drizzle-orm');
    const { drizzle } = require('drizzle-orm/node-postgres');
    let [before, folderMillis] = [kit.generateDrizzleJson({}), 0];
    const migrate = async (states, more) => {
      const state = p.pgEnum('state', states);
      const person = p.pgTable('person', { id: p.serial().primaryKey(), name: p.text(), ...more });
      const sale = p.pgTable('sale', {
        id: p.integer().primaryKey().generatedAlwaysAsIdentity(), state: state().default('open'),
        person: p.integer().references(() => person.id), at: p.timestamp().defaultNow(),
      });
      const schema = {
        state, person, sale,
        a: relations(person, ({ many }) => ({ sales: many(sale) })),
        b: relations(sale, ({ one }) => (
          { by: one(person, { fields: [sale.person], references: [person.id] }) })),
      };
      const [db, after] = [drizzle(new Pool(), { schema }), kit.generateDrizzleJson(schema)];
      const sql = await kit.generateMigration(before, after);
      await db.dialect.migrate([{ sql, folderMillis: ++folderMillis, hash: '' }], db.session,
        { migrationsSchema: 'public' });
      before = after;
      return { db, person, sale };
    };
    let { db, person, sale } = await migrate(['open']);
    await db.insert(person).values({ name: 'Ann' });
    await db.insert(sale).values({ person: 1, at });
    ({ db, person, sale } = await migrate(['open', 'paid'], { name: p.varchar().notNull().unique() }));
    await db.update(sale).set({ state: 'paid' }).where(between(sale.at, ...hour));
    same(await db.query.person.findMany({ where: eq(person.id, 1), with: { sales: true } }),
      [{ id: 1, name: 'Ann', sales: [{ id: 1, state: 'paid', person: 1, at }] }]);
  },
};

tools[process.argv[2]]().then(() => process.exit(0), (e) => {
  console.error(e.cause || e.parent || e);
  process.exit(1);
});
