// Package sql serves SQL over HTTP. Programs without a PostgreSQL driver use POST /api/v1/sql, or
// rqlite's /db/execute and /db/query. People use the console under /sql.
//
// It has four main types. A [Server] authenticates a request by token or password and opens a
// session for it. A [request] holds statements, their parameters and options. A [Console] serves
// pages to logged-in users. A [query] is the state in such a page's URL; each link on the page is
// the same query with one thing changed.
package sql
