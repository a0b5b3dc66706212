// A small application for Prisma, with its engines in WebAssembly. The connection is in PG*
// variables. The file is also the configuration of Prisma's command.
const assert = require('assert');
const { execFileSync } = require('child_process');
const fs = require('fs');
const os = require('os');
const { PrismaPg } = require('@prisma/adapter-pg');
const { Pool } = require('pg');

// The adapter cannot read the catalogues' types "char", name and name[]; they are texts.
function connect(database) {
  const pool = new Pool({ database, allowExitOnIdle: true });
  const texts = { 18: 25, 19: 25, 1003: 1009 };
  pool.on('connect', (c) => c.connection.prependListener('rowDescription', ({ fields }) => {
    for (const f of fields) f.dataTypeID = texts[f.dataTypeID] ?? f.dataTypeID;
  }));
  return new PrismaPg(pool);
}

// In place of CREATE DATABASE, as shadowDatabaseUrl has it.
async function connectToShadowDb() {
  const shadow = await connect('shadow').connect();
  await shadow.executeScript('DROP SCHEMA public CASCADE; CREATE SCHEMA public');
  return shadow;
}

const adapter = async () => Object.assign(connect(), { connectToShadowDb });

const schema = (states, name, more) => `
generator client {
  provider = "prisma-client-js"
  engineType = "client"
  output = "client${states.length}"
}
datasource db {
  provider = "postgresql"
  url = "postgresql://${process.env.PGHOST}:${process.env.PGPORT}"
}
enum State {
  ${states.join('\n')}
}
model Person {
  id Int @id @default(autoincrement())
  name ${name} @unique
  tags String[]
  sales Sale[]
  ${more}
}
model Sale {
  id String @id @default(uuid())
  at DateTime @default(now())
  price Decimal @db.Decimal(8, 2)
  state State @default(open)
  doc Json?
  by Int
  person Person @relation(fields: [by], references: [id], onDelete: Cascade)
  @@index([at])
}`;

async function main(dir, migrations) {
  fs.symlinkSync(process.env.NODE_PATH, `${dir}/node_modules`);
  const prisma = (command) => execFileSync('node', [require.resolve('prisma/build/index.js'),
    ...command.split(' '), '--config', __filename, '--schema', `${dir}/schema.prisma`],
  { cwd: dir, encoding: 'utf8', env: { ...process.env, CHECKPOINT_DISABLE: '1' } });
  const migrate = (states, name, more) => {
    fs.writeFileSync(`${dir}/schema.prisma`, schema(states, name, more));
    prisma(migrations ? `migrate dev --name v${states.length}` : 'db push --accept-data-loss');
    const { PrismaClient } = require(`${dir}/client${states.length}`);
    return new PrismaClient({ adapter: new PrismaPg({ allowExitOnIdle: true }) });
  };
  const at = new Date('2026-03-01T10:00:00.120Z');
  let db = migrate(['open'], 'String', '');
  const create = [{ at, price: 0.1, doc: { a: 1 } }, { price: 0.2 }];
  await db.person.create({ data: { name: 'Ann', tags: ['a'], sales: { create } } });
  await assert.rejects(db.person.create({ data: { name: 'Ann' } }), { code: 'P2002' });
  const name = migrations ? 'String?' : 'String? @db.VarChar(9)'; // migrate dev would ask first
  db = migrate(['open', 'paid'], name, 'ok Boolean @default(true)');
  assert.match(prisma(`${migrations ? 'migrate dev' : 'db push'} --skip-generate`), /already in sync/i);
  await db.sale.updateMany({ where: { doc: { path: ['a'], equals: 1 } }, data: { state: 'paid' } });
  assert.deepStrictEqual(await db.person.findMany({
    where: { name: { startsWith: 'a', mode: 'insensitive' }, tags: { has: 'a' } },
    include: { sales: { where: { state: 'paid' }, select: { at: true, doc: true } } },
  }), [{ id: 1, name: 'Ann', tags: ['a'], ok: true, sales: [{ at, doc: { a: 1 } }] }]);
  assert.equal((await db.sale.aggregate({ _sum: { price: true } }))._sum.price, '0.3');
  if (!migrations) return;
  prisma('migrate reset --force --skip-generate');
  assert.equal(await db.person.count(), 0);
  assert.match(prisma('migrate deploy'), /No pending migrations/);
  assert.match(prisma('migrate status'), /up to date/);
}

module.exports = { experimental: { adapter: true }, adapter };
if (require.main === module) {
  const dir = fs.mkdtempSync(`${os.tmpdir()}/prisma`);
  main(dir, process.argv[2] === 'prisma-migrate').finally(() => fs.rmSync(dir, { recursive: true }));
}
