package imap

import (
	"errors"
	"fmt"

	"trivet/imap/internal/command"
	"trivet/imap/internal/edit"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/notify"
	"trivet/imap/internal/search"
	"trivet/imap/internal/selection"
	"trivet/imap/internal/urlauth"
	"trivet/imap/wire"
)

// verb describes an IMAP command in the dispatch table.
type verb struct {
	states state
	run    handler
	// defersExpunges forbids EXPUNGE responses during the command, which would change the meaning of its
	// sequence numbers (RFC 9051 section 7.5.1).
	defersExpunges bool
	// usesSequenceNumbers marks a command that uses sequence numbers.
	usesSequenceNumbers bool
}

// verbs maps each command name to its handler.
//
// "UID FETCH" is a name of its own.
var verbs = map[string]verb{
	"CAPABILITY":   {states: anyState, run: (*session).capability},
	"NOOP":         {states: anyState, run: (*session).noop},
	"LOGOUT":       {states: anyState, run: (*session).logout},
	"ID":           {states: anyState, run: (*session).id},
	"STARTTLS":     {states: notAuthenticated, run: (*session).startTLS},
	"AUTHENTICATE": {states: notAuthenticated, run: (*session).authenticate},
	"LOGIN":        {states: notAuthenticated, run: (*session).login},

	"ENABLE":      {states: loggedIn, run: (*session).enable},
	"SELECT":      {states: loggedIn, run: (*session).selectMailbox},
	"EXAMINE":     {states: loggedIn, run: (*session).examine},
	"CREATE":      {states: loggedIn, run: byFolders((*folder.Folders).Create)},
	"DELETE":      {states: loggedIn, run: (*session).deleteMailbox},
	"RENAME":      {states: loggedIn, run: (*session).renameMailbox},
	"SUBSCRIBE":   {states: loggedIn, run: byFolders((*folder.Folders).Subscribe)},
	"UNSUBSCRIBE": {states: loggedIn, run: byFolders((*folder.Folders).Unsubscribe)},
	"LIST":        {states: loggedIn, run: byFolders((*folder.Folders).List)},
	"LSUB":        {states: loggedIn, run: byFolders((*folder.Folders).Lsub)},
	"NAMESPACE":   {states: loggedIn, run: byFolders((*folder.Folders).Namespace)},
	"STATUS":      {states: loggedIn, run: byFolders((*folder.Folders).AnswerStatus)},
	"APPEND":      {states: loggedIn, run: byEditor((*edit.Editor).Append)},
	"IDLE":        {states: loggedIn, run: (*session).idle},

	"NOTIFY":         {states: loggedIn, run: byNotifier((*notify.Notifier).Notify)},
	"COMPRESS":       {states: loggedIn, run: (*session).compress},
	"GETJMAPACCESS":  {states: loggedIn, run: (*session).getJMAPAccess},
	"UNAUTHENTICATE": {states: loggedIn, run: (*session).unauthenticate},
	"GETQUOTA":       {states: loggedIn, run: byFolders((*folder.Folders).GetQuota)},
	"GETQUOTAROOT":   {states: loggedIn, run: byFolders((*folder.Folders).GetQuotaRoot)},
	"SETQUOTA":       {states: loggedIn, run: byFolders((*folder.Folders).SetQuota)},
	"GETACL":         {states: loggedIn, run: byFolders((*folder.Folders).GetACL)},
	"SETACL":         {states: loggedIn, run: byFolders((*folder.Folders).SetACL)},
	"DELETEACL":      {states: loggedIn, run: byFolders((*folder.Folders).DeleteACL)},
	"LISTRIGHTS":     {states: loggedIn, run: byFolders((*folder.Folders).ListRights)},
	"MYRIGHTS":       {states: loggedIn, run: byFolders((*folder.Folders).MyRights)},
	"GETMETADATA":    {states: loggedIn, run: byFolders((*folder.Folders).GetMetadata)},
	"SETMETADATA":    {states: loggedIn, run: byFolders((*folder.Folders).SetMetadata)},
	"GENURLAUTH":     {states: loggedIn, run: byURLs((*urlauth.Resolver).GenURLAuth)},
	"URLFETCH":       {states: loggedIn, run: byURLs((*urlauth.Resolver).URLFetch)},
	"RESETKEY":       {states: loggedIn, run: byURLs((*urlauth.Resolver).ResetKey)},
	"REPLACE":        {states: selected, run: byEditor((*edit.Editor).Replace), usesSequenceNumbers: true},
	"UID REPLACE":    {states: selected, run: byEditor((*edit.Editor).Replace)},
	"ESEARCH":        {states: loggedIn, run: bySearcher((*search.Searcher).Multisearch)},
	"XGETIMPORTED":   {states: loggedIn, run: (*session).getImported},
	"XSETIMPORTED":   {states: loggedIn, run: (*session).setImported},

	"CHECK":        {states: selected, run: (*session).noop},
	"CLOSE":        {states: selected, run: (*session).close},
	"UNSELECT":     {states: selected, run: (*session).unselect},
	"EXPUNGE":      {states: selected, run: byEditor((*edit.Editor).Expunge)},
	"SEARCH":       {states: selected, run: bySearcher((*search.Searcher).Search), defersExpunges: true, usesSequenceNumbers: true},
	"FETCH":        {states: selected, run: byFetcher((*fetch.Fetcher).Fetch), defersExpunges: true, usesSequenceNumbers: true},
	"STORE":        {states: selected, run: byEditor((*edit.Editor).StoreFlags), defersExpunges: true, usesSequenceNumbers: true},
	"COPY":         {states: selected, run: byEditor((*edit.Editor).Copy), usesSequenceNumbers: true},
	"MOVE":         {states: selected, run: byEditor((*edit.Editor).Move), usesSequenceNumbers: true},
	"SORT":         {states: selected, run: bySearcher((*search.Searcher).Sort), defersExpunges: true, usesSequenceNumbers: true},
	"THREAD":       {states: selected, run: bySearcher((*search.Searcher).Thread), defersExpunges: true, usesSequenceNumbers: true},
	"UID SORT":     {states: selected, run: bySearcher((*search.Searcher).Sort)},
	"UID THREAD":   {states: selected, run: bySearcher((*search.Searcher).Thread)},
	"CANCELUPDATE": {states: selected, run: bySearcher((*search.Searcher).CancelUpdate)},
	"UID EXPUNGE":  {states: selected, run: byEditor((*edit.Editor).Expunge)},
	"UID SEARCH":   {states: selected, run: bySearcher((*search.Searcher).Search)},
	"UID FETCH":    {states: selected, run: byFetcher((*fetch.Fetcher).Fetch)},
	"UID STORE":    {states: selected, run: byEditor((*edit.Editor).StoreFlags)},
	"UID COPY":     {states: selected, run: byEditor((*edit.Editor).Copy)},
	"UID MOVE":     {states: selected, run: byEditor((*edit.Editor).Move)},
}

// dispatch runs one command to its tagged response. Its error ends the connection.
//
// After a syntax error, the extensions that the command enabled implicitly are disabled again. Unread
// input is skipped up to one AppendSize after login, and 64 KiB before; more causes BYE.
func (s *session) dispatch(d *wire.Decoder) error {
	s.commands++
	c := &command.Call{Decoder: d, Tag: d.Tag()}
	err := s.perform(c)

	// Skip the unread rest of the command before replying, so that it cannot be mistaken for the
	// next command.
	if finish := s.r.Finish(); finish != nil {
		return finish
	}
	if s.W.Err() != nil {
		return s.W.Err()
	}

	if !errors.Is(err, command.ErrAnswered) && err != edit.ErrHeld {
		s.tagged(c, err)
	}
	return nil
}

// perform looks up and runs a command, and sends the updates that precede its tagged response. The
// editor may hold commands of one name to write them together; any other command has those answered
// first.
func (s *session) perform(c *command.Call) error {
	v, err := s.lookup(c)
	if err != nil || c.Name != s.editor.Held() {
		s.editor.Settle()
	}
	if s.Leaving { // BYE has answered it
		return command.ErrAnswered
	}
	if err != nil {
		return err
	}

	enabled := s.Enabled
	selected := s.selection.View
	err = v.run(s, c)
	if err == edit.ErrHeld {
		return err
	}
	s.editor.Settle()

	if command.IsBad(err) {
		s.Enabled = enabled // a malformed command must not enable any extension
	}

	stillSelected := s.selection.View != nil && s.selection.View == selected
	condstoreIsNew := s.Condstore() && enabled&command.Condstore == 0
	if stillSelected && condstoreIsNew {
		// RFC 7162 section 3.1
		s.Untagged("OK", selection.HighestModSeq(selected.Known), "CONDSTORE enabled")
	}
	return s.pollAfter(err, !v.defersExpunges)
}

// pollAfter sends the updates that precede a tagged response. It returns the command's error, or else its own.
func (s *session) pollAfter(err error, expunge bool) error {
	if s.selection.View != nil && !s.Leaving {
		polled := s.selection.Poll(expunge)
		if err == nil {
			err = polled
		}
	}
	return err
}

// lookup reads the command's name and finds its handler.
func (s *session) lookup(c *command.Call) (verb, error) {
	c.SP()
	c.Name = c.Word()
	if c.Name == "UID" {
		c.SP()
		c.Name = "UID " + c.Word()
		c.UID = true
	}

	if c.Err() != nil {
		return verb{}, c.Err()
	}

	v, ok := verbs[c.Name]
	switch {
	case !ok:
		return verb{}, command.Bad("Unknown command")
	case v.usesSequenceNumbers && s.ByUID():
		return verb{}, command.UIDRequired()
	case v.states&s.state != 0:
		return v, nil
	case s.state == notAuthenticated:
		return verb{}, command.Bad("Log in first")
	case s.state == authenticated && v.states == selected:
		return verb{}, command.Bad("Select a mailbox first")
	}

	return verb{}, command.Bad("This command is not allowed after login")
}

// tagged writes the response that ends the command.
func (s *session) tagged(c *command.Call, err error) {
	if err == nil {
		s.TellLimit(c)
	}

	tag := c.Tag
	if tag == "" {
		tag = "*" // RFC 9051 section 7.1.3: the error cannot be attributed to a command
	}

	s.W.Raw(tag)
	s.W.SP()
	if err == nil {
		s.badCommands = 0
		if c.Text == "" {
			c.Text = c.Name + " completed"
		}
		s.Status("OK", c.Code, c.Text)
		return
	}

	st, ok := command.Answer(err)
	if !ok {
		s.Log.Error("imap command failed", "command", c.Name, "account", s.Who.Address, "error", err)
	}

	s.Status(st.Word, st.Code, st.Text)
	s.countBad(st)
}

// countBad counts BAD responses and disconnects a client that causes too many.
func (s *session) countBad(st *command.Status) {
	if st.Word != "BAD" {
		return
	}

	s.badCommands++
	if most := s.server.limits.BadCommands; most > 0 && s.badCommands >= most {
		s.conn.Linger = true
		s.Bye("", fmt.Sprintf("%d bad commands in a row", s.badCommands))
	}
}

// noop answers NOOP and CHECK (RFC 9051 section 6.1.2, RFC 3501 section 6.4.1). dispatch sends any
// pending updates.
func (s *session) noop(c *command.Call) error { return c.End() }
