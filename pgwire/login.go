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
func (s *session) login() error {
	startup, err := s.start()
	if err != nil {
		return err
	}

	s.settings = map[string]string{}
	for name, value := range startup.Parameters {
		s.settings[strings.ToLower(name)] = value
	}

	s.user = s.settings["user"]
	s.database = s.settings["database"]
	if s.database == "" {
		s.database = s.user
	}

	if s.overLimit {
		s.fatal("53300", "there are too many connections; try again later")
		return errSessionEnded
	}
	if err := s.authenticate(); err != nil {
		return err
	}
	if !s.server.admit(s) {
		s.fatal("53300", "this account has too many connections; close some")
		return errSessionEnded
	}

	if err := s.open(); err != nil {
		s.backend.Send(errorResponse("FATAL", err))
		s.flush()
		return err
	}

	s.send(&pgproto3.AuthenticationOk{})
	s.sendParameters()
	s.send(&pgproto3.BackendKeyData{ProcessID: s.pid, SecretKey: s.secret})
	return s.sendReady()
}

// start handles SSLRequest, GSSEncRequest and CancelRequest, and returns the StartupMessage.
func (s *session) start() (*pgproto3.StartupMessage, error) {
	s.openBackend()
	for range 4 {
		message, err := s.receiveStartup()
		if err != nil {
			return nil, err
		}

		switch m := message.(type) {
		case *pgproto3.StartupMessage:
			return m, nil
		case *pgproto3.CancelRequest:
			s.server.cancel(m.ProcessID, m.SecretKey)
			return nil, errSessionEnded
		case *pgproto3.GSSEncRequest:
			if _, err := s.conn.Write([]byte{'N'}); err != nil {
				return nil, err
			}
		case *pgproto3.SSLRequest:
			if err := s.startTLS(); err != nil {
				return nil, err
			}
		}
	}

	return nil, errors.New("too many requests before the StartupMessage")
}

// startTLS answers an SSLRequest. It declines if TLS is not configured or already in use, and otherwise
// replaces the session's connection.
func (s *session) startTLS() error {
	_, already := s.conn.(*tls.Conn)
	if s.server.cfg.TLS == nil || already {
		_, err := s.conn.Write([]byte{'N'})
		return err
	}
	if _, err := s.conn.Write([]byte{'S'}); err != nil {
		return err
	}

	// Plaintext sent after the request must not be treated as TLS data (CVE-2021-23214). Only the
	// request has been read, so any extra bytes make the handshake fail.
	secure := auth.ServerTLS(s.conn, s.server.cfg.TLS)
	if err := secure.HandshakeContext(s.server.ctx); err != nil {
		return fmt.Errorf("TLS: %w", err)
	}

	s.mu.Lock()
	s.conn = secure
	s.mu.Unlock()

	s.openBackend()
	return nil
}

// channel describes the connection for package auth.
func (s *session) channel() auth.Channel {
	c := auth.Channel{Remote: s.conn.RemoteAddr(), Service: auth.ServiceSQL, User: s.user}
	if secure, ok := s.conn.(*tls.Conn); ok {
		c.TLS = secure
		c.Secure = true
	}

	c.Secure = c.Secure || auth.Protected(s.conn)
	return c
}

// authenticate authenticates the client, and makes the session end with its access.
func (s *session) authenticate() error {
	if s.server.cfg.Trusted {
		return nil
	}

	channel := s.channel()
	if !channel.Secure {
		_ = s.server.cfg.Auth.RefuseInsecure(s.server.ctx, channel, s.user)
		s.fatal("28000", "connections from elsewhere need TLS; use sslmode=require")
		return errSessionEnded
	}

	err := s.checkPassword(channel)
	switch {
	case err == nil:
		s.watch = s.identity.Watch(s.conn, func(cause error) {
			s.askToEnd(cause.Error())
			s.interrupt()
		})
		return nil
	case errors.Is(err, auth.ErrThrottled), errors.Is(err, auth.ErrUnavailable), errors.Is(err, auth.ErrDisabled):
		s.fatal("28000", err.Error())
	case errors.Is(err, auth.ErrCredentials), errors.Is(err, auth.ErrMalformed), errors.Is(err, auth.ErrMechanism):
		s.fatal("28P01", fmt.Sprintf("password authentication failed for user %q", s.user))
	}
	return err
}

// checkPassword sets the session's identity, by SCRAM wherever that can work.
func (s *session) checkPassword(channel auth.Channel) error {
	ctx, cancel := context.WithTimeout(s.server.ctx, loginTime)
	defer cancel()

	mechanisms := slices.DeleteFunc(s.server.cfg.Auth.Mechanisms(ctx, channel),
		func(m string) bool { return !strings.HasPrefix(m, auth.MechanismSCRAM) })
	if len(mechanisms) == 0 {
		return s.askPassword(ctx, channel)
	}
	return s.exchangeSASL(ctx, channel, mechanisms)
}

// askPassword asks for the password itself, which an imported hash needs once.
func (s *session) askPassword(ctx context.Context, channel auth.Channel) error {
	s.send(&pgproto3.AuthenticationCleartextPassword{})
	if err := s.flush(); err != nil {
		return err
	}
	if err := s.backend.SetAuthType(pgproto3.AuthTypeCleartextPassword); err != nil {
		return err
	}

	message, err := s.backend.Receive()
	if err != nil {
		return err
	}
	answer, ok := message.(*pgproto3.PasswordMessage)
	if !ok {
		return auth.ErrMalformed
	}

	s.identity, err = s.server.cfg.Auth.Password(ctx, channel, s.user, answer.Password)
	return err
}

// exchangeSASL runs the SCRAM exchange.
func (s *session) exchangeSASL(ctx context.Context, channel auth.Channel, mechanisms []string) error {
	s.send(&pgproto3.AuthenticationSASL{AuthMechanisms: mechanisms})
	if err := s.flush(); err != nil {
		return err
	}
	if err := s.backend.SetAuthType(pgproto3.AuthTypeSASL); err != nil {
		return err
	}

	message, err := s.backend.Receive()
	if err != nil {
		return err
	}

	first, ok := message.(*pgproto3.SASLInitialResponse)
	if !ok || !slices.Contains(mechanisms, first.AuthMechanism) {
		return auth.ErrMechanism
	}

	e, err := s.server.cfg.Auth.Start(ctx, first.AuthMechanism, channel)
	if err != nil {
		return err
	}

	challenge, _, err := e.Next(first.Data)
	if err != nil {
		return err
	}

	s.send(&pgproto3.AuthenticationSASLContinue{Data: challenge})
	if err := s.flush(); err != nil {
		return err
	}
	if err := s.backend.SetAuthType(pgproto3.AuthTypeSASLContinue); err != nil {
		return err
	}
	if message, err = s.backend.Receive(); err != nil {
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

	s.identity = e.Identity()
	s.send(&pgproto3.AuthenticationSASLFinal{Data: challenge})
	return nil
}

// sqlUser returns the session's user as storage expects it.
func (s *session) sqlUser() storage.SQLUser {
	return storage.SQLUser{AccountID: s.identity.AccountID, Admin: s.identity.Admin, Operator: s.server.cfg.Trusted,
		Untranslated: true, Mail: s.readsMail}
}

// openSQL opens a session of storage on the client's database.
func (s *session) openSQL(consistency storage.Consistency) (storage.SQLSession, error) {
	if s.confined { // sqlUser lacks the confinement
		return nil, effectError("set_config")
	}

	user := s.sqlUser()
	user.MailDialect = s.mailDialect()
	return s.server.cfg.Databases.OpenSQL(s.server.ctx, user, s.database, consistency)
}

// open applies the startup options, checks the user's access and opens the database. The session then
// appears in pg_stat_activity.
func (s *session) open() error {
	consistency := storage.Consistency(s.settings["trivet.consistency"])
	for _, option := range splitOptions(s.settings["options"]) { // -c trivet.consistency=linearizable
		option = strings.TrimPrefix(strings.TrimPrefix(option, "-c"), "--")
		if name, value, ok := strings.Cut(option, "="); ok {
			s.settings[strings.ToLower(strings.ReplaceAll(name, "-", "_"))] = value
			if strings.EqualFold(name, "trivet.consistency") {
				consistency = storage.Consistency(value)
			}
		}
	}

	if s.database == mailview.PostgreSQLDatabase {
		s.alias = s.database
		s.database = storage.MailDatabase
		s.settings[mailview.DialectSetting] = string(pgsql.PostgreSQL)
	}

	if err := checkSetting("trivet.dialect", s.settings["trivet.dialect"]); err != nil {
		return err
	}

	s.readsMail = s.settings[mailview.Setting] != "off"
	if err := s.watch.RequireDatabase(s.server.ctx, s.sqlUser(), s.database); err != nil {
		return err
	}

	sql, err := s.openSQL(consistency)
	if err != nil {
		return err
	}

	s.attach(sql)
	if err := s.establish(s.server.ctx); err != nil {
		sql.Close()
		return err
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	s.activity = activity{user: s.user, database: s.databaseAlias(), application: s.settings["application_name"], client: s.conn.RemoteAddr(), status: 'I', connected: time.Now()}
	if !s.server.cfg.Trusted {
		s.activity.user = s.identity.Address
	}
	return nil
}

// attach gives a new session its database.
func (s *session) attach(sql storage.SQLSession) {
	sql.SetAbortOnError()
	s.sql = sql
	s.executor = executor{session: s, namespace: "public", locks: map[string]*advisoryLock{}}
	s.executor.catalog = s.executor.newCatalog()
	s.executor.tx.context.Process = int64(s.pid)
	s.executor.tx.context.Session = sessionName(s.pid)
	s.executor.tx.context.Locks = map[string]int{}
	s.setConstants()
	s.statements = map[string]*statement{}
	s.portals = map[string]*portal{}
	s.cursors = map[string]*cursor{}
}

func (s *session) setConstants() {
	s.constants = map[string]string{
		"current_user": s.user, "session_user": s.user, "current_role": s.user, "user": s.user,
		"current_database": s.database, "current_catalog": s.database, "current_schema": "public",
		"version": "PostgreSQL " + serverVersion + " (Trivet " + s.server.cfg.Version + ", SQLite)",
	}
}

// databaseAlias returns the name by which the client knows its database.
func (s *session) databaseAlias() string { return cmp.Or(s.alias, s.database) }

// establish settles the dialect and the initial settings of an attached session.
func (s *session) establish(ctx context.Context) error {
	if err := s.adoptDialect(ctx); err != nil {
		return err
	}
	if err := s.checkStartup(); err != nil && !s.databaseIsPostgreSQL() {
		return err
	}
	s.openZone()
	s.initialSettings = maps.Clone(s.settings)
	s.consistency = s.settings[consistencySetting]
	return nil
}

// reportedSettings returns the settings that are sent to the client as ParameterStatus.
func (s *session) reportedSettings() map[string]string {
	admin := "off"
	if s.identity.Admin || s.server.cfg.Trusted {
		admin = "on"
	}

	all := map[string]string{
		"server_version": serverVersion, "server_encoding": "UTF8", "TimeZone": s.zoneName(),
		"integer_datetimes": "on", "standard_conforming_strings": "on",
		"is_superuser": admin, "session_authorization": s.user,
		"trivet_version": s.server.cfg.Version,
	}

	for _, name := range announcedSettings {
		all[name] = s.announcedValue(name)
	}

	if s.databaseIsPostgreSQL() {
		all["trivet.dialect"] = string(pgsql.PostgreSQL)
	}
	return all
}

func (s *session) sendParameters() {
	all := s.reportedSettings()
	s.sentSettings = all
	for _, name := range slices.Sorted(maps.Keys(all)) {
		s.send(&pgproto3.ParameterStatus{Name: name, Value: all[name]})
	}
}
