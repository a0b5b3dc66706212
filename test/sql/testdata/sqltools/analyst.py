"""An analyst's first steps: analyst.py CLIENT URL STEP. It prints what the client gets, for a comparison of servers."""
import sys
from datetime import date, datetime, timezone

client, url, step = sys.argv[1:]

QUERIES = {
    "read": ["SELECT 1 AS one", "SELECT * FROM bill ORDER BY id", "SELECT * FROM bill WHERE id < 0"],
    "mail": ["SELECT subject, received, size > 0 AS has_size, seen, uid, list FROM my_email ORDER BY uid"],
}


def show(frame):
    print(frame.schema)
    print(frame.rows())


def connectorx():
    import polars

    for sql in QUERIES[step]:
        show(polars.read_database_uri(sql, url, engine="connectorx"))


def adbc():
    import polars
    import pyarrow
    from adbc_driver_postgresql import dbapi

    if step != "write":
        for sql in QUERIES[step]:
            show(polars.read_database_uri(sql, url, engine="adbc"))
        return

    rows = pyarrow.table({"n": [1, None], "x": [0.5, None], "name": ["Zoë", None], "day": [date(2026, 1, 5), None],
                          "at": [datetime(2026, 1, 5, 10, 30, 0, 120000, timezone.utc), None]})
    with dbapi.connect(url) as connection, connection.cursor() as cursor:
        print(cursor.adbc_ingest("ingested", rows, mode="create"))
        connection.commit()
        print(connection.adbc_get_table_schema("ingested"))
        cursor.execute("SELECT * FROM ingested ORDER BY n")
        print(cursor.fetch_arrow_table().to_pylist())


def pgcli():
    """What pgcli asks at its start, for completion, and then a query."""
    from pgcli.pgexecute import PGExecute

    c = PGExecute(dsn=url)
    table = "my_email" if step == "mail" else "bill"
    for ask in c.schemata, c.functions, c.datatypes, c.foreignkeys, c.databases, c.search_path:
        list(ask())
    print(table in [name for _, name in list(c.tables()) + list(c.views())])
    if step != "mail":
        print([column[2:5] for column in c.table_columns() if column[1] == table])
    for sql in QUERIES[step]:
        for _, rows, headers, status, *_ in c.run(sql):
            print(headers, list(rows), status)


globals()[client]()
