package sql

import (
	"cmp"
	"net"
	"net/url"
	"strconv"

	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/mailview"
	"trivet/storage"
	"trivet/web"
)

const defaultPort = 5432

// connection tells how programs reach a database.
type connection struct {
	URL string // without a password
	Off bool   // the listener is off
}

// connection returns the visitor's way to the database of q, or nil if the address is unknown.
func (c *Console) connection(v *web.Visit, q query) *connection {
	host, port := c.store.SQLAddress()
	options := url.Values{"sslmode": {"require"}}
	switch {
	case q.Database != storage.MailDatabase, q.Dialect == dialect.Mail:
	case q.Dialect == dialect.PostgreSQL:
		q.Database = mailview.PostgreSQLDatabase
	default:
		options.Set("options", "-c"+mailview.DialectSetting+"="+q.Dialect)
	}

	u := url.URL{Scheme: "postgresql", User: url.User(v.Account.Address), Path: "/" + q.Database,
		Host: net.JoinHostPort(host, strconv.Itoa(cmp.Or(port, defaultPort))), RawQuery: options.Encode()}
	return &connection{URL: u.String(), Off: port == 0}
}
