package calendars

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"trivet/dav/migrate"
	"trivet/groupware"
	"trivet/internal/base/opening"
	"trivet/node/control"
	"trivet/storage"
	"trivet/storage/collection"
)

// Request is the input of all operations. Each uses only some of the fields.
type Request struct {
	Address string          `json:"address"`
	Kind    collection.Kind `json:"kind"`
	Name    string          `json:"name"` // the collection's name or slug; empty: the default collection

	Properties map[string]string `json:"properties,omitempty"`
	Share      collection.Share  `json:"share,omitzero"`
	Source     migrate.Source    `json:"source,omitzero"`
	Off        bool              `json:"off,omitempty"`
	Version    int64             `json:"version,omitempty"`
	// Charset is that of an imported file that is not UTF-8.
	Charset string `json:"charset,omitempty"`
	// Partial imports a file even if some of its items lose data.
	Partial bool `json:"partial,omitempty"`
	// Invitations makes the calendar receive the account's invitations.
	Invitations bool `json:"invitations,omitempty"`
	// Silent removes a calendar without cancelling or declining its meetings.
	Silent bool `json:"silent,omitempty"`
	// KeepClosed keeps a calendar that gets the invitations from the account's delegates, unless it is false.
	KeepClosed *bool `json:"keep_closed,omitempty"`
}

// Subject returns the command name and operation prefix for a kind of collection.
func Subject(kind collection.Kind) string {
	if kind == collection.Cards {
		return "contact"
	}
	return "calendar"
}

// Entry is a collection as the commands print it.
type Entry struct {
	Name        string            `json:"name"`
	Slug        string            `json:"slug"`
	Kind        string            `json:"kind"`
	Objects     int64             `json:"objects"`
	Bytes       int64             `json:"bytes"`
	Shares      map[string]string `json:"shares"`
	Published   bool              `json:"published"`
	Subscribed  bool              `json:"subscribed"`
	Problem     string            `json:"problem,omitempty"`
	Resource    string            `json:"resource,omitempty"`
	Invitations bool              `json:"invitations,omitempty"`
	Journal     bool              `json:"journal,omitempty"`

	opening.Result
	// Wider has the shares by which the grantee of a change still has more access.
	Wider map[string]string `json:"wider_shares,omitempty"`
}

// Link holds a calendar's public URL, which is empty if it is not published.
type Link struct {
	URL string `json:"url"`
}

// call holds the state of one operation.
type call struct {
	Request
	ctx  context.Context
	user *groupware.User
	own  []groupware.Collection // the user's own collections of the request's subject
}

func (p *Part) begin(ctx context.Context, in Request) (call, error) {
	if err := p.ReadBarrier(ctx); err != nil {
		return call{}, err
	}
	account, err := p.Store.AccountByAddress(ctx, in.Address)
	if err != nil {
		return call{}, err
	}
	c := call{Request: in, ctx: ctx, user: p.Service.OnBehalfOf(account)}
	c.own, err = c.user.Collections(ctx)
	c.own = slices.DeleteFunc(c.own, func(one groupware.Collection) bool {
		return one.Access != collection.Own || Subject(one.Kind) != Subject(in.Kind)
	})
	return c, err
}

// find returns the id of the collection that the request names.
func (c call) find() (int64, error) {
	var named []int64
	for _, one := range c.own {
		if one.Slug == c.Name || c.Name == "" && one.Kind == c.Kind && groupware.IsDefault(one) {
			return one.ID, nil
		}
		if strings.EqualFold(one.Name(), c.Name) {
			named = append(named, one.ID)
		}
	}
	hint := "see 'trivet " + Subject(c.Kind) + " list " + c.Address + "'"
	switch len(named) {
	case 0:
		return 0, &storage.Error{Op: c.Name, Kind: storage.KindNotFound, Hint: hint}
	case 1:
		return named[0], nil
	}
	return 0, &storage.Error{Op: c.Name, Kind: storage.KindInvalid,
		Hint: "several collections have that name, so give the slug; " + hint}
}

// onOne wraps an operation so that it receives the ID of the collection that the request names.
func onOne(do func(c call, id int64) (any, error)) func(call) (any, error) {
	return func(c call) (any, error) {
		id, err := c.find()
		if err != nil {
			return nil, err
		}
		return do(c, id)
	}
}

// Operations returns the control operations for calendars and contacts.
func (p *Part) Operations() map[string]control.Operation {
	all := map[string]control.Operation{}
	for verb, do := range map[string]func(call) (any, error){
		"list": call.list, "add": call.add, "pull": call.pull, "publish": onOne(p.publish),
		"set": onOne(call.set), "share": onOne(call.share),
		"refresh": onOne(func(c call, id int64) (any, error) {
			return c.entry(id, c.user.Refresh(c.ctx, id))
		}),
		"revert": onOne(func(c call, id int64) (any, error) {
			return c.entry(id, c.user.Revert(c.ctx, id, c.Version))
		}),
		"history": onOne(func(c call, id int64) (any, error) { return c.user.Versions(c.ctx, id) }),
		"remove": onOne(func(c call, id int64) (any, error) {
			return control.Removed{Removed: c.Name},
				c.user.RemoveWith(c.ctx, id, groupware.Removal{NoCancel: c.Silent, NoReply: c.Silent})
		}),
	} {
		op := control.Op(func(ctx context.Context, in Request) (any, error) {
			c, err := p.begin(ctx, in)
			if err != nil {
				return nil, err
			}
			return do(c)
		})
		all["calendar."+verb] = op
		if verb != "publish" && verb != "refresh" {
			all["contact."+verb] = op
		}
	}
	return all
}

// entry describes a collection, or returns failed if that is not nil.
func (c call) entry(id int64, failed error) (Entry, error) {
	one, err := c.user.Collection(c.ctx, id)
	if err := cmp.Or(failed, err); err != nil {
		return Entry{}, err
	}
	receiving, err := c.user.InvitationCalendar(c.ctx)
	if err != nil {
		return Entry{}, err
	}

	shares, err := c.user.Shares(c.ctx, id)
	return Entry{Name: one.Name(), Slug: one.Slug, Kind: one.Kind.String(), Objects: one.Objects, Bytes: one.Size,
		Shares: byGrantee(shares), Published: one.Link != "", Subscribed: one.Subscribed, Problem: one.Problem,
		Resource: one.Properties[collection.PropertyResource], Invitations: receiving.ID == id,
		Journal: one.Properties[collection.PropertyComponents] != ""}, err
}

func byGrantee(shares []collection.Share) map[string]string {
	all := map[string]string{}
	for _, s := range shares {
		all[s.Grantee] = s.Access.String()
	}
	return all
}

func (c call) set(id int64) (any, error) {
	ctx, log := opening.Collect(opening.KeepClosed(c.ctx, c.KeepClosed))
	err := c.user.SetProperties(ctx, id, c.Properties)
	if err == nil && c.Invitations {
		err = c.user.SetInvitationCalendar(ctx, id)
	}

	e, err := c.entry(id, err)
	e.Result = log.Result()
	return e, err
}

func (c call) share(id int64) (any, error) {
	e, err := c.entry(id, c.user.Share(c.ctx, id, c.Share.Grantee, c.Share.Access))
	if err != nil {
		return nil, err
	}

	wider, err := c.user.WiderShares(c.ctx, id, c.Share.Grantee, c.Share.Access)
	e.Wider = byGrantee(wider)
	return e, err
}

func (c call) list() (_ any, err error) {
	all := make([]Entry, len(c.own))
	for i, one := range c.own {
		all[i], err = c.entry(one.ID, err)
	}
	return all, err
}

func (c call) add() (any, error) {
	if _, err := c.find(); storage.KindOf(err) != storage.KindNotFound {
		return nil, &storage.Error{Op: c.Name, Kind: storage.KindExists}
	}
	properties := map[string]string{collection.PropertyName: c.Name,
		collection.PropertyComponents: c.Properties[collection.PropertyComponents]}
	if c.Source.URL != "" {
		made, err := c.user.Subscribe(c.ctx, c.Source.URL, properties)
		return c.entry(made.ID, err)
	}
	made, err := c.user.Create(c.ctx, c.Kind, "", properties)
	return c.entry(made.ID, err)
}

// pull imports from another server. It may reach private addresses, because the operator supplies
// the URL.
func (c call) pull() (any, error) {
	protocol := migrate.CalDAV
	if c.Kind == collection.Cards {
		protocol = migrate.CardDAV
	}
	return sayProgress(protocol.Pull(c.ctx, http.DefaultTransport, c.Source, c.user))
}

func (p *Part) publish(c call, id int64) (any, error) {
	secret, err := c.user.Publish(c.ctx, id, !c.Off)
	if secret == "" {
		return Link{}, err
	}
	host := p.WebHost()
	if host == nil { // a proxy does the TLS
		host = p.PublicName
	}
	return Link{"https://" + host() + groupware.LinkPath(secret)}, err
}
