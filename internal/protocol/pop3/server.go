package pop3

import (
	"context"
	"strings"

	"trivet/auth"
	"trivet/internal/base/memory"
	"trivet/internal/protocol/mailconn"
	"trivet/storage"
)

// Store is the part of [storage.Store] that the server uses.
type Store interface {
	Mailbox(ctx context.Context, account int64, name string) (storage.Mailbox, error)
	Items(
		ctx context.Context, mailbox int64, uids []storage.Range, fields storage.Fields, limit int,
	) ([]storage.Item, error)
	OpenBody(ctx context.Context, content int64) (*storage.Body, error)
	OpenItems(ctx context.Context, items []storage.Item) ([]*storage.Body, error)
	StoreFlags(ctx context.Context, mailbox int64, c storage.FlagChange) (storage.Stored, error)
	RemoveItems(ctx context.Context, mailbox int64, uids []storage.Range) error
}

// The response codes of RFC 3206. Clients ask their user for the password after codeAuth.
const (
	codeAuth      = "AUTH"
	codeTemporary = "SYS/TEMP"
)

var dialect = mailconn.Dialect{
	Format:    formatRefusal,
	Temporary: codeTemporary,
	LoginCodes: map[error]string{
		auth.ErrCredentials: codeAuth,
		auth.ErrDisabled:    codeAuth,
		auth.ErrInsecure:    codeAuth,
		auth.ErrThrottled:   codeTemporary,
		auth.ErrUnavailable: codeTemporary,
	},
}

func formatRefusal(r *mailconn.Refusal) string {
	if r.Code == "" {
		return "-ERR " + r.Text + "\r\n"
	}
	return "-ERR [" + r.Code + "] " + r.Text + "\r\n"
}

// NewServer returns a POP3 server.
func NewServer(store Store, cfg mailconn.Config) *mailconn.Server {
	sizes := newSizeCache(store)
	return mailconn.NewServer(cfg, mailconn.Protocol{
		Service: auth.ServicePOP3,
		Handle: func(c *mailconn.Conn) {
			s := &session{Session: mailconn.NewSession(c, dialect), store: store, sizes: sizes,
				budget: cfg.Memory, free: func() {}}
			defer func() { s.free() }()
			s.Reply("+OK Trivet ready")
			s.Run(s.dispatch)
		},
		Unavailable: func(why string) string {
			return formatRefusal(&mailconn.Refusal{Code: codeTemporary, Text: why})
		},
	})
}

type session struct {
	*mailconn.Session
	store  Store
	sizes  *sizeCache
	budget *memory.Budget
	free   func() // frees the memory of the list of messages

	user string // from USER, until PASS

	inbox    storage.Mailbox
	messages []message // message number n is messages[n-1]
	deleted  int       // how many of them are marked
	measured bool      // their sizes have been corrected
}

// handler answers a command. args is the rest of the line after the first space.
type handler func(s *session, ctx context.Context, args string) error

// The commands of the AUTHORIZATION and TRANSACTION states.
var (
	beforeLogin = map[string]handler{
		"CAPA": noArguments((*session).capabilities),
		"STLS": noArguments((*session).startTLS),
		"USER": (*session).setUser,
		"PASS": (*session).password,
		"AUTH": (*session).sasl,
		"QUIT": noArguments((*session).quit),
	}
	afterLogin = map[string]handler{
		"CAPA": noArguments((*session).capabilities),
		"STAT": noArguments((*session).stat),
		"LIST": (*session).list,
		"UIDL": (*session).uidl,
		"RETR": (*session).retrieve,
		"TOP":  (*session).top,
		"DELE": (*session).delete,
		"RSET": noArguments((*session).reset),
		"NOOP": noArguments((*session).noop),
		"QUIT": noArguments((*session).quit),
	}
)

func noArguments(run func(*session, context.Context) error) handler {
	return func(s *session, ctx context.Context, args string) error {
		if strings.TrimSpace(args) != "" {
			return mailconn.Bad("This command takes no arguments")
		}
		return run(s, ctx)
	}
}

func (s *session) dispatch() error {
	line, err := mailconn.ReadLine(s.R)
	if err != nil {
		return err
	}
	ctx, cancel := s.Storage()
	defer cancel()
	name, args, _ := strings.Cut(line, " ")
	name = strings.ToUpper(name)
	switch before, after := beforeLogin[name], afterLogin[name]; {
	case before != nil && !s.LoggedIn():
		return before(s, ctx, args)
	case after != nil && s.LoggedIn():
		return after(s, ctx, args)
	case before != nil:
		return mailconn.Bad("This command is not allowed after login")
	case after != nil:
		return mailconn.Bad("Log in first")
	}
	return mailconn.Bad("Unknown command")
}

func (s *session) noop(context.Context) error {
	s.Reply("+OK")
	return nil
}
