package imap

import (
	"errors"
	"fmt"

	"trivet/imap/wire"
	"trivet/storage"
)

// call is one command while it runs. The embedded Decoder stands at its arguments, before the space.
type call struct {
	*wire.Decoder
	tag  string
	name string // in upper case: "FETCH", "UID FETCH"
	uid  bool   // numbers are UIDs, and so are those in responses
	code string // response code of the tagged OK; may be empty
	text string // its text; empty: "NAME completed"
	// limit is the response code that says that not all messages were processed (RFC 9738); empty: they were
	limit string
	// owner is whose mailbox is appended to, read once for all messages; nil: not yet
	owner *storage.Account
}

// verb is what the table knows of a command.
type verb struct {
	states state
	run    handler
	// quiet: no EXPUNGE may be announced while the command runs, since its sequence numbers would
	// change their meaning (RFC 9051 section 7.5.1).
	quiet bool
	// numbered: it uses sequence numbers.
	numbered bool
}

// verbs is the whole command set: a new command is a line here and a file of its own.
var verbs = map[string]verb{
	"CAPABILITY":   {states: anyState, run: (*session).capability},
	"NOOP":         {states: anyState, run: (*session).noop},
	"LOGOUT":       {states: anyState, run: by(negotiator.logout)},
	"ID":           {states: anyState, run: by(negotiator.id)},
	"STARTTLS":     {states: notAuthenticated, run: by(negotiator.startTLS)},
	"AUTHENTICATE": {states: notAuthenticated, run: by(negotiator.authenticate)},
	"LOGIN":        {states: notAuthenticated, run: by(negotiator.login)},

	"ENABLE":      {states: loggedIn, run: (*session).enable},
	"SELECT":      {states: loggedIn, run: by(selection.selectMailbox)},
	"EXAMINE":     {states: loggedIn, run: by(selection.examine)},
	"CREATE":      {states: loggedIn, run: by(hierarchy.create)},
	"DELETE":      {states: loggedIn, run: by(hierarchy.delete)},
	"RENAME":      {states: loggedIn, run: by(hierarchy.rename)},
	"SUBSCRIBE":   {states: loggedIn, run: by(hierarchy.subscribe)},
	"UNSUBSCRIBE": {states: loggedIn, run: by(hierarchy.unsubscribe)},
	"LIST":        {states: loggedIn, run: by(hierarchy.list)},
	"LSUB":        {states: loggedIn, run: by(hierarchy.lsub)},
	"NAMESPACE":   {states: loggedIn, run: by(hierarchy.namespace)},
	"STATUS":      {states: loggedIn, run: by(hierarchy.mailboxStatus)},
	"APPEND":      {states: loggedIn, run: byView(editor.append)},
	"IDLE":        {states: loggedIn, run: by(notifier.idle)},

	"NOTIFY":         {states: loggedIn, run: by(notifier.setNotify)},
	"COMPRESS":       {states: loggedIn, run: by(negotiator.compress)},
	"UNAUTHENTICATE": {states: loggedIn, run: by(negotiator.unauthenticate)},
	"GETQUOTA":       {states: loggedIn, run: by(properties.getQuota)},
	"GETQUOTAROOT":   {states: loggedIn, run: by(properties.getQuotaRoot)},
	"SETQUOTA":       {states: loggedIn, run: by(properties.setQuota)},
	"GETACL":         {states: loggedIn, run: by(properties.getACL)},
	"SETACL":         {states: loggedIn, run: by(properties.setACL)},
	"DELETEACL":      {states: loggedIn, run: by(properties.deleteACL)},
	"LISTRIGHTS":     {states: loggedIn, run: by(properties.listRights)},
	"MYRIGHTS":       {states: loggedIn, run: by(properties.myRights)},
	"GETMETADATA":    {states: loggedIn, run: by(properties.getMetadata)},
	"SETMETADATA":    {states: loggedIn, run: by(properties.setMetadata)},
	"GENURLAUTH":     {states: loggedIn, run: by(withURLKeys(urlResolver.genURLAuth))},
	"URLFETCH":       {states: loggedIn, run: by(withURLKeys(urlResolver.urlFetch))},
	"RESETKEY":       {states: loggedIn, run: by(withURLKeys(urlResolver.resetKey))},
	"REPLACE":        {states: selected, run: byView(editor.replace), numbered: true},
	"UID REPLACE":    {states: selected, run: byView(editor.replace)},
	"ESEARCH":        {states: loggedIn, run: byView(searcher.multisearch)},

	"CHECK":        {states: selected, run: (*session).noop},
	"CLOSE":        {states: selected, run: by(selection.close)},
	"UNSELECT":     {states: selected, run: by(selection.leave)},
	"EXPUNGE":      {states: selected, run: byView(editor.expunge)},
	"SEARCH":       {states: selected, run: byView(searcher.search), quiet: true, numbered: true},
	"FETCH":        {states: selected, run: byView(fetcher.fetch), quiet: true, numbered: true},
	"STORE":        {states: selected, run: byView(editor.store), quiet: true, numbered: true},
	"COPY":         {states: selected, run: byView(editor.copy), numbered: true},
	"MOVE":         {states: selected, run: byView(editor.move), numbered: true},
	"SORT":         {states: selected, run: byView(searcher.sort), quiet: true, numbered: true},
	"THREAD":       {states: selected, run: byView(searcher.thread), quiet: true, numbered: true},
	"UID SORT":     {states: selected, run: byView(searcher.sort)},
	"UID THREAD":   {states: selected, run: byView(searcher.thread)},
	"CANCELUPDATE": {states: selected, run: byView(searcher.cancelUpdate)},
	"UID EXPUNGE":  {states: selected, run: byView(editor.expunge)},
	"UID SEARCH":   {states: selected, run: byView(searcher.search)},
	"UID FETCH":    {states: selected, run: byView(fetcher.fetch)},
	"UID STORE":    {states: selected, run: byView(editor.store)},
	"UID COPY":     {states: selected, run: byView(editor.copy)},
	"UID MOVE":     {states: selected, run: byView(editor.move)},
}

// dispatch runs one command to its tagged response. Its error ends the connection.
func (s *session) dispatch(d *wire.Decoder) error {
	s.commands++
	c := &call{Decoder: d, tag: d.Tag()}
	err := s.perform(c)
	// Whatever of the command was not read is skipped before it is answered, so that the answer is
	// to all of it and nothing of it can be taken for the next command.
	if finish := s.r.Finish(); finish != nil {
		return finish
	}
	if s.w.Err() != nil {
		return s.w.Err()
	}
	if !errors.Is(err, errAnswered) {
		s.tagged(c, err)
	}
	return nil
}

func (s *session) perform(c *call) error {
	v, err := s.lookup(c)
	if err != nil {
		return err
	}
	enabled, selected := s.enabled, s.view
	err = v.run(s, c)
	if isBad(err) {
		s.enabled = enabled // what is malformed has no effect, however much of it was read
	}
	if s.view != nil && s.view == selected && s.condstore() && enabled&featureCondstore == 0 {
		// RFC 7162 section 3.1
		s.untagged("OK", highestModSeq(selected.known), "Modification sequences are told from here on")
	}
	if s.view != nil && !s.leaving {
		if polled := s.selection().poll(!v.quiet); err == nil {
			err = polled
		}
	}
	return err
}

// lookup reads the command's name and finds its handler.
func (s *session) lookup(c *call) (verb, error) {
	c.SP()
	c.name = c.Word()
	if c.name == "UID" {
		c.SP()
		c.name, c.uid = "UID "+c.Word(), true
	}
	if c.Err() != nil {
		return verb{}, c.Err()
	}
	v, ok := verbs[c.name]
	switch {
	case !ok:
		return verb{}, bad("Unknown command")
	case v.numbered && s.byUID():
		return verb{}, uidRequired()
	case v.states&s.state != 0:
		return v, nil
	case s.state == notAuthenticated:
		return verb{}, bad("Log in first")
	case s.state == authenticated && v.states == selected:
		return verb{}, bad("Select a mailbox first")
	}
	return verb{}, bad("Not possible after login")
}

// tagged writes the response that ends the command.
func (s *session) tagged(c *call, err error) {
	if err == nil {
		s.tellLimit(c)
	}
	tag := c.tag
	if tag == "" {
		tag = "*" // RFC 9051 section 7.1.3: what cannot be attributed to a command
	}
	s.w.Raw(tag)
	s.w.SP()
	if err == nil {
		s.bad = 0
		if c.text == "" {
			c.text = c.name + " completed"
		}
		s.status("OK", c.code, c.text)
		return
	}
	st, ok := answer(err)
	if !ok {
		s.log.Error("imap command failed", "command", c.name, "account", s.who.Address, "error", err)
	}
	s.status(st.word, st.code, st.text)
	s.countBad(st)
}

// countBad gives up on a client that does not speak IMAP.
func (s *session) countBad(st *status) {
	if st.word != "BAD" {
		return
	}
	s.bad++
	if most := s.server.limits.BadCommands; most > 0 && s.bad >= most {
		s.linger = true
		s.bye("", fmt.Sprintf("%d bad commands in a row", s.bad))
	}
}

// noop answers NOOP and CHECK (RFC 9051 section 6.1.2, RFC 3501 section 6.4.1): dispatch announces
// what is new.
func (s *session) noop(c *call) error { return c.End() }
