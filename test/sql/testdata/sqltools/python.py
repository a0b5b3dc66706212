"""A small application for each of Python's tools: python.py TOOL. The connection is in PG* variables."""
import asyncio
import io
import os
import sys
from datetime import datetime, timedelta, timezone
from decimal import Decimal

at = datetime(2026, 3, 1, 10, 0, 0, 120000, timezone.utc)
hour = timedelta(hours=1)


def same(got, want):
    assert got == want, got


def asyncpg():
    import asyncpg

    async def run():
        c = await asyncpg.connect()
        await c.execute("CREATE TABLE item (id serial PRIMARY KEY, at timestamptz, price numeric(8,2));"
                        "CREATE TABLE loose (a)")
        await c.execute("INSERT INTO item (at, price) SELECT $1, $2", at, Decimal("1.005"))
        same(await c.fetchval("INSERT INTO loose VALUES ($1) RETURNING $2", "a", "b"), "b")
        sql = "SELECT *, at - $1 FROM item WHERE at BETWEEN $1 AND $2 AND id = ANY ($3)"
        same(tuple(await c.fetchrow(sql, at - hour, at, [1])), (1, at, Decimal("1.01"), hour))
        await c.execute("ALTER TABLE item DROP COLUMN price")
        same(tuple(await c.fetchrow(sql, at - hour, at, [1])), (1, at, hour))

    asyncio.run(run())


def django():
    """Django's own applications, with all their migrations, forward and back."""
    import django
    from django.conf import settings
    from django.core.management import call_command

    apps = "contenttypes auth admin sessions sites flatpages redirects".split()
    settings.configure(
        USE_TZ=True, TIME_ZONE="Europe/Berlin", SECRET_KEY="test",
        INSTALLED_APPS=["django.contrib." + app for app in apps],
        DATABASES={"default": {"ENGINE": "django.db.backends.postgresql",
                               "NAME": os.environ["PGDATABASE"]}})
    django.setup()
    from django.contrib.auth.models import User
    from django.db import transaction

    call_command("migrate", "auth", "0006", verbosity=0)
    User.objects.create(username="a_b", date_joined=at).groups.create(name="staff")
    User.objects.create(username="axb", date_joined=at)
    call_command("migrate", verbosity=0)
    with transaction.atomic():
        user = User.objects.select_for_update().get(username__icontains="A_", date_joined__hour=11)
    same((user.date_joined, user.groups.get().name), (at, "staff"))
    same([d.day for d in User.objects.datetimes("date_joined", "month")], [1])
    call_command("inspectdb", stdout=(models := io.StringIO()))
    assert "ForeignKey(AuthUser" in models.getvalue() and "Unable" not in models.getvalue(), models.getvalue()
    call_command("migrate", "contenttypes", "zero", verbosity=0)


def sqlalchemy():
    import sqlalchemy as s

    engine, made, read = s.create_engine("postgresql://"), s.MetaData(), s.MetaData()
    s.Table("item", made, s.Column("id", s.Integer, primary_key=True),
            s.Column("parent", s.ForeignKey("item.id"), index=True),
            s.Column("state", s.Enum("open", "paid", name="state")),
            s.Column("at", s.DateTime(timezone=True), unique=True))
    made.create_all(engine)
    made.create_all(engine)
    item = s.Table("item", read, autoload_with=engine)
    same((item.c.state.type.enums, len(item.foreign_keys), len(item.indexes)), (["open", "paid"], 1, 1))
    with engine.begin() as c:
        c.execute(item.insert().values(at=at, state="paid"))
        same(c.execute(item.select().where(item.c.at > at - hour)).all(), [(1, None, "paid", at)])
    made.drop_all(engine)


def pgcli():
    from pgcli.pgexecute import PGExecute
    from pgspecial.main import PGSpecial

    c = PGExecute(os.environ["PGDATABASE"])
    c.conn.execute("CREATE TABLE item (id serial PRIMARY KEY, parent int REFERENCES item)")
    for command in r"\d item", r"\d+ item", r"\dt", r"\di":
        (_, rows, _, status), = PGSpecial().execute(c.conn.cursor(), command)
        assert "item" in str(list(rows)), (command, status)
    same([column[2] for column in c.table_columns()], ["id", "parent"])
    same([key.childcolumn for key in c.foreignkeys()], ["parent"])
    same((list(c.functions()), list(c.datatypes()), c.search_path()[-1]), ([], [], "public"))


globals()[sys.argv[1]]()
