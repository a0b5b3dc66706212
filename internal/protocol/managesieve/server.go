package managesieve

import (
	"context"
	"strings"

	"trivet/auth"
	"trivet/internal/mail/sieve"
	"trivet/internal/mail/sieve/scripts"
	"trivet/internal/protocol/mailconn"
)

const (
	codeTemporary = "TRYLATER"
	codeMaxSize   = "QUOTA/MAXSIZE"
)

var dialect = mailconn.Dialect{
	Format:    formatRefusal,
	Temporary: codeTemporary,
	LoginCodes: map[error]string{
		auth.ErrInsecure:    "ENCRYPT-NEEDED",
		auth.ErrThrottled:   codeTemporary,
		auth.ErrUnavailable: codeTemporary,
	},
}

// NewServer returns a ManageSieve server.
func NewServer(store *scripts.Store, cfg mailconn.Config) *mailconn.Server {
	return mailconn.NewServer(cfg, mailconn.Protocol{
		Service: auth.ServiceSieve,
		Handle: func(c *mailconn.Conn) {
			s := &session{mailconn.NewSession(c, dialect), store}
			s.sendCapabilities()
			s.Run(s.dispatch)
		},
		Unavailable: func(why string) string {
			return formatRefusal(&mailconn.Refusal{Code: codeTemporary, Text: why, Final: true})
		},
	})
}

type session struct {
	*mailconn.Session
	store *scripts.Store
}

// state says when a command is allowed.
type state int

const (
	always state = iota
	beforeLogin
	afterLogin
)

type command struct {
	state state
	// usage lists the arguments. Strings are in quotes, and optional ones in brackets too.
	usage string
	run   func(s *session, ctx context.Context, args []string) error
}

var commands = map[string]command{
	"CAPABILITY":     {always, ``, (*session).capability},
	"NOOP":           {always, `["tag"]`, (*session).noop},
	"LOGOUT":         {always, ``, (*session).logout},
	"STARTTLS":       {beforeLogin, ``, (*session).startTLS},
	"AUTHENTICATE":   {beforeLogin, `"mechanism" ["response"]`, (*session).authenticate},
	"UNAUTHENTICATE": {afterLogin, ``, (*session).unauthenticate},
	"HAVESPACE":      {afterLogin, `"name" size`, (*session).haveSpace},
	"CHECKSCRIPT":    {afterLogin, `"script"`, (*session).checkScript},
	"PUTSCRIPT":      {afterLogin, `"name" "script"`, (*session).putScript},
	"LISTSCRIPTS":    {afterLogin, ``, (*session).listScripts},
	"GETSCRIPT":      {afterLogin, `"name"`, (*session).getScript},
	"SETACTIVE":      {afterLogin, `"name"`, (*session).setActive},
	"RENAMESCRIPT":   {afterLogin, `"old" "new"`, (*session).renameScript},
	"DELETESCRIPT":   {afterLogin, `"name"`, (*session).deleteScript},
}

// arguments returns the texts of words, and whether they match the command's usage.
func (c command) arguments(words []word) (args []string, ok bool) {
	wanted := strings.Fields(c.usage)
	if len(words) > len(wanted) || len(words) < len(wanted)-strings.Count(c.usage, "[") {
		return nil, false
	}
	for i, w := range words {
		if w.atom == strings.Contains(wanted[i], `"`) {
			return nil, false
		}
		args = append(args, w.text)
	}
	return args, true
}

func (s *session) read() ([]word, error) {
	if s.LoggedIn() {
		return readWords(s.R, sieve.MaxScriptBytes)
	}
	return readWords(s.R, mailconn.MaxLine)
}

func (s *session) dispatch() error {
	words, err := s.read()
	if err != nil || len(words) == 0 { // some clients send an empty line after a script
		return err
	}
	name := strings.ToUpper(words[0].text)
	c, known := commands[name]
	switch args, ok := c.arguments(words[1:]); {
	case !known || !words[0].atom:
		return mailconn.Bad("Unknown command")
	case c.state == afterLogin && !s.LoggedIn():
		return mailconn.Bad("Log in first")
	case c.state == beforeLogin && s.LoggedIn():
		return mailconn.Bad("This command is not allowed after login")
	case !ok:
		return mailconn.Bad(strings.TrimSpace("Usage: " + name + " " + c.usage))
	default:
		ctx, cancel := s.Storage()
		defer cancel()
		return c.run(s, ctx, args)
	}
}

func (s *session) noop(_ context.Context, args []string) error {
	if len(args) == 0 {
		return s.finish(nil)
	}
	s.Reply(`OK (TAG %s) "Done"`, quote(args[0]))
	return nil
}
