package pgwire

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"trivet/auth"
	"trivet/internal/pgsql/mailview"
	"trivet/pgsql"
	"trivet/storage"
)

// serverVersion is the PostgreSQL version reported to clients, which choose their catalogue queries
// by it.
const serverVersion = "15.0"

// login handles the client's first messages, up to the first ReadyForQuery.
func (n *session) login() error {
	startup, err := n.start()
	if err != nil {
		return err
	}

	n.settings = map[string]string{}
	for name, value := range startup.Parameters {
		n.settings[strings.ToLower(name)] = value
	}

	n.user = n.settings["user"]
	n.database = n.settings["database"]
	if n.database == "" {
		n.database = n.user
	}

	if n.crowded {
		n.fatal("53300", "there are too many connections; try again later")
		return errEnd
	}
	if err := n.authenticate(); err != nil {
		return err
	}
	if !n.server.admit(n) {
		n.fatal("53300", "this account has too many connections; close some")
		return errEnd
	}

	if err := n.open(); err != nil {
		n.back.Send(errorResponse("FATAL", err))
		n.flush()
		return err
	}

	n.send(&pgproto3.AuthenticationOk{})
	n.parameters()
	n.send(&pgproto3.BackendKeyData{ProcessID: n.pid, SecretKey: n.secret})
	return n.ready()
}

// start handles SSLRequest, GSSEncRequest and CancelRequest, and returns the StartupMessage.
func (n *session) start() (*pgproto3.StartupMessage, error) {
	n.openBackend()
	for range 4 {
		message, err := n.receiveStartup()
		if err != nil {
			return nil, err
		}

		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m, nil
		case *pgproto3.CancelRequest:
			n.server.cancel(m.ProcessID, m.SecretKey)
			return nil, errEnd
		case *pgproto3.GSSEncRequest:
			if _, err := n.conn.Write([]byte{'N'}); err != nil {
				return nil, err
			}
		case *pgproto3.SSLRequest:
			if err := n.startTLS(); err != nil {
				return nil, err
			}
		}
	}

	return nil, errors.New("too many requests before the StartupMessage")
}

func (n *session) startTLS() error {
	_, already := n.conn.(*tls.Conn)
	if n.server.cfg.TLS == nil || already {
		_, err := n.conn.Write([]byte{'N'})
		return err
	}
	if _, err := n.conn.Write([]byte{'S'}); err != nil {
		return err
	}

	// Plaintext sent after the request must not be treated as TLS data (CVE-2021-23214). Only the
	// request has been read, so any extra bytes make the handshake fail.
	secure := auth.ServerTLS(n.conn, n.server.cfg.TLS)
	if err := secure.HandshakeContext(n.server.ctx); err != nil {
		return fmt.Errorf("TLS: %w", err)
	}

	n.mu.Lock()
	n.conn = secure
	n.mu.Unlock()

	n.openBackend()
	return nil
}

// channel describes the connection for package auth.
func (n *session) channel() auth.Channel {
	c := auth.Channel{Remote: n.conn.RemoteAddr(), Service: auth.ServiceSQL, User: n.user}
	if secure, ok := n.conn.(*tls.Conn); ok {
		c.TLS = secure
		c.Secure = true
	}

	c.Secure = c.Secure || auth.Loopback(c.Remote)
	return c
}

// authenticate authenticates the client with SCRAM.
func (n *session) authenticate() error {
	if n.server.cfg.Trusted {
		return nil
	}

	channel := n.channel()
	if !channel.Secure {
		n.fatal("28000", "connections from elsewhere need TLS; use sslmode=require")
		return errEnd
	}

	err := n.exchange(channel)
	switch {
	case err == nil:
		return nil
	case errors.Is(err, auth.ErrThrottled), errors.Is(err, auth.ErrUnavailable), errors.Is(err, auth.ErrDisabled):
		n.fatal("28000", err.Error())
	case errors.Is(err, auth.ErrCredentials), errors.Is(err, auth.ErrMalformed), errors.Is(err, auth.ErrMechanism):
		n.fatal("28P01", fmt.Sprintf("password authentication failed for user %q", n.user))
	}
	return err
}

func (n *session) exchange(channel auth.Channel) error {
	ctx, cancel := context.WithTimeout(n.server.ctx, loginTime)
	defer cancel()

	var mechanisms []string
	for _, m := range n.server.cfg.Auth.Mechanisms(ctx, channel) {
		if strings.HasPrefix(m, auth.MechanismSCRAM) {
			mechanisms = append(mechanisms, m)
		}
	}

	n.send(&pgproto3.AuthenticationSASL{AuthMechanisms: mechanisms})
	if err := n.flush(); err != nil {
		return err
	}
	if err := n.back.SetAuthType(pgproto3.AuthTypeSASL); err != nil {
		return err
	}

	message, err := n.back.Receive()
	if err != nil {
		return err
	}

	first, ok := message.(*pgproto3.SASLInitialResponse)
	if !ok || !slices.Contains(mechanisms, first.AuthMechanism) {
		return auth.ErrMechanism
	}

	e, err := n.server.cfg.Auth.Start(ctx, first.AuthMechanism, channel)
	if err != nil {
		return err
	}

	challenge, _, err := e.Next(first.Data)
	if err != nil {
		return err
	}

	n.send(&pgproto3.AuthenticationSASLContinue{Data: challenge})
	if err := n.flush(); err != nil {
		return err
	}
	if err := n.back.SetAuthType(pgproto3.AuthTypeSASLContinue); err != nil {
		return err
	}
	if message, err = n.back.Receive(); err != nil {
		return err
	}

	final, ok := message.(*pgproto3.SASLResponse)
	if !ok {
		return auth.ErrMalformed
	}
	if challenge, _, err = e.Next(final.Data); err != nil {
		return err
	}
	if _, _, err = e.Next(nil); err != nil { // PostgreSQL's client does not answer the last message
		return err
	}

	n.identity = e.Identity()
	n.watch = n.identity.Watch(n.conn, func(cause error) {
		n.askToEnd(cause.Error())
		n.interrupt()
	})

	n.send(&pgproto3.AuthenticationSASLFinal{Data: challenge})
	return nil
}

// sqlUser returns the session's user as storage expects it.
func (n *session) sqlUser() storage.SQLUser {
	return storage.SQLUser{AccountID: n.identity.AccountID, Admin: n.identity.Admin, Operator: n.server.cfg.Trusted,
		Untranslated: true, Mail: n.readsMail}
}

// openSQL opens a session of storage on the client's database.
func (n *session) openSQL(consistency storage.Consistency) (storage.SQLSession, error) {
	ctx := mailview.WithDialect(n.server.ctx, n.settings[mailview.DialectSetting])
	return n.server.cfg.Databases.OpenSQL(ctx, n.sqlUser(), n.database, consistency)
}

// open opens the database.
func (n *session) open() error {
	consistency := storage.Consistency(n.settings["trivet.consistency"])
	for _, option := range splitOptions(n.settings["options"]) { // -c trivet.consistency=linearizable
		option = strings.TrimPrefix(strings.TrimPrefix(option, "-c"), "--")
		if name, value, ok := strings.Cut(option, "="); ok {
			n.settings[strings.ToLower(strings.ReplaceAll(name, "-", "_"))] = value
			if strings.EqualFold(name, "trivet.consistency") {
				consistency = storage.Consistency(value)
			}
		}
	}

	if n.database == mailview.PostgreSQLDatabase {
		n.alias, n.database = n.database, storage.MailDatabase
		n.settings[mailview.DialectSetting] = string(pgsql.PostgreSQL)
	}

	if err := checkSetting("trivet.dialect", n.settings["trivet.dialect"]); err != nil {
		return err
	}

	n.readsMail = n.settings[mailview.Setting] != "off"
	if err := n.watch.RequireDatabase(n.server.ctx, n.sqlUser(), n.database); err != nil {
		return err
	}

	sql, err := n.openSQL(consistency)
	if err != nil {
		return err
	}

	n.attach(sql)
	if err := n.establish(n.server.ctx); err != nil {
		sql.Close()
		return err
	}

	n.mu.Lock()
	defer n.mu.Unlock()

	n.shown = activity{user: n.user, database: n.databaseAlias(), application: n.settings["application_name"], client: n.conn.RemoteAddr(), status: 'I', connected: time.Now()}
	if !n.server.cfg.Trusted {
		n.shown.user = n.identity.Address
	}
	return nil
}

// attach gives a new session its database.
func (n *session) attach(sql storage.SQLSession) {
	sql.SetAbortOnError()
	n.sql = sql
	n.executor = executor{n: n, namespace: "public", locks: map[string]*advisoryLock{}}
	n.executor.catalog = n.executor.newCatalog()
	n.executor.tx.context.Process = int64(n.pid)
	n.executor.tx.context.Session = sessionName(n.pid)
	n.executor.tx.context.Locks = map[string]int{}
	n.setConstants()
	n.statements = map[string]*statement{}
	n.portals = map[string]*portal{}
	n.cursors = map[string]*cursor{}
}

func (n *session) setConstants() {
	n.constants = map[string]string{
		"current_user": n.user, "session_user": n.user, "current_role": n.user, "user": n.user,
		"current_database": n.database, "current_catalog": n.database, "current_schema": "public",
		"version": "PostgreSQL " + serverVersion + " (Trivet " + n.server.cfg.Version + ", SQLite)",
	}
}

// databaseAlias returns the name by which the client knows its database.
func (n *session) databaseAlias() string { return cmp.Or(n.alias, n.database) }

// establish settles the dialect and the initial settings of an attached session.
func (n *session) establish(ctx context.Context) error {
	if err := n.adoptDialect(ctx); err != nil {
		return err
	}
	n.openZone()
	n.began = maps.Clone(n.settings)
	return nil
}

// reported returns the settings that are sent to the client as ParameterStatus.
func (n *session) reported() map[string]string {
	admin := "off"
	if n.identity.Admin || n.server.cfg.Trusted {
		admin = "on"
	}

	all := map[string]string{
		"server_version": serverVersion, "server_encoding": "UTF8", "TimeZone": n.zoneName(),
		"integer_datetimes": "on", "standard_conforming_strings": "on",
		"is_superuser": admin, "session_authorization": n.user,
		"trivet_version": n.server.cfg.Version,
	}

	for _, name := range announced {
		all[name] = n.announcedValue(name)
	}

	if n.databaseIsPostgreSQL() {
		all["trivet.dialect"] = string(pgsql.PostgreSQL)
	}
	return all
}

func (n *session) parameters() {
	all := n.reported()
	n.told = all
	for _, name := range slices.Sorted(maps.Keys(all)) {
		n.send(&pgproto3.ParameterStatus{Name: name, Value: all[name]})
	}
}
