package notify

import (
	"slices"
	"strings"

	"trivet/imap/internal/command"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/storage"
)

// notifyEvents are the events of one group.
type notifyEvents uint8

const (
	eventMessageNew notifyEvents = 1 << iota
	eventMessageExpunge
	eventFlagChange
	eventMailboxName
	eventSubscriptionChange

	eventsOfMessages = eventMessageNew | eventMessageExpunge | eventFlagChange
)

var notifyEventNames = map[string]notifyEvents{
	"MESSAGENEW": eventMessageNew, "MESSAGEEXPUNGE": eventMessageExpunge, "FLAGCHANGE": eventFlagChange,
	"MAILBOXNAME": eventMailboxName, "SUBSCRIPTIONCHANGE": eventSubscriptionChange,
}

// notifyGroup is a mailbox filter with the requested events.
type notifyGroup struct {
	source folder.Source
	events notifyEvents
	fetch  *fetch.Request // items to send for new messages in the selected mailbox
}

// notification holds a session's NOTIFY request and the state last reported to the client.
type notification struct {
	groups []notifyGroup
	watch  *storage.Watch
	known  map[int64]folder.Mailbox // last reported state of each mailbox, by ID
	names  map[int64]string
	subs   map[string]bool
}

// Notify answers NOTIFY.
func (s *Notifier) Notify(c *command.Call) error {
	c.SP()
	if c.TryWord("NONE") {
		if err := c.End(); err != nil {
			return err
		}
		s.Stop()
		return nil
	}
	if !c.TryWord("SET") {
		c.Fail("Expected SET or NONE")
	}
	statuses := false
	if c.Ahead(" STATUS") {
		c.SP()
		statuses = c.TryWord("STATUS")
	}
	groups, err := s.notifyGroups(c)
	if err != nil {
		return err
	}
	s.Stop()
	n := &notification{groups: groups, watch: s.store.Watch(s.Who.AccountID, 0)}
	s.notify = n
	names, err := s.folders.Names()
	if err != nil {
		s.Stop()
		return err
	}
	n.remember(names)
	if statuses {
		for _, name := range names.Sorted {
			if box, exists := names.Boxes[name]; exists && !s.IsSelected(box.ID) && n.eventsOf(names, name)&eventsOfMessages != 0 {
				if err := s.folders.StatusResponse(name, &box.Mailbox,
					notifyItems); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// notifyItems lists the STATUS items reported for a changed mailbox.
var notifyItems = []string{"MESSAGES", "UIDNEXT", "UIDVALIDITY", "UNSEEN", "HIGHESTMODSEQ"}

// Stop ends all notifications.
func (s *Notifier) Stop() {
	if s.notify != nil {
		s.notify.watch.Close()
		s.notify = nil
	}
}

// notifyGroups reads event groups to the end of the command.
func (s *Notifier) notifyGroups(c *command.Call) ([]notifyGroup, error) {
	var groups []notifyGroup
	unknown := false
	for c.SP() {
		c.Expect('(')
		g := notifyGroup{source: s.folders.ReadSource(c)}
		c.SP()
		if c.Peek() == '(' {
			c.List(func() { unknown = s.notifyEvent(c, &g) || unknown })
		} else if !c.TryWord("NONE") {
			c.Fail("Expected events or NONE")
		}
		c.Expect(')')
		const pair = eventMessageNew | eventMessageExpunge
		if g.events&eventsOfMessages != 0 && g.events&pair != pair {
			c.Fail("MessageNew and MessageExpunge require each other, and FlagChange requires both") // RFC 5465 section 5
		}
		if groups = append(groups, g); len(groups) > folder.MaxPatterns || c.AtEnd() || c.Err() != nil {
			break
		}
	}
	if err := c.End(); err != nil {
		return nil, err
	}
	if unknown {
		return nil, command.No("BADEVENT (MessageNew MessageExpunge FlagChange MailboxName SubscriptionChange)", "Some of the events are not supported")
	}
	return groups, nil
}

// notifyEvent reads one event, and reports whether it is not supported.
func (s *Notifier) notifyEvent(c *command.Call, g *notifyGroup) (unknown bool) {
	word := c.Word()
	event, known := notifyEventNames[word]
	g.events |= event
	if event == eventMessageNew && c.Ahead(" (") && strings.HasPrefix(g.source.Kind, "SELECTED") {
		c.SP()
		g.fetch = fetch.ReadPeekItems(c)
	}
	return !known
}

// eventsOf returns the events requested for an unselected mailbox. The first matching group applies
// (RFC 5465 section 3.1).
func (n *notification) eventsOf(names *folder.Names, name string) notifyEvents {
	for _, g := range n.groups {
		if !strings.HasPrefix(g.source.Kind, "SELECTED") && g.source.Includes(names, name, false) {
			return g.events
		}
	}
	return 0
}

// selected returns the group of the selected mailbox, or nil.
func (n *notification) selected() *notifyGroup {
	if n == nil {
		return nil
	}
	i := slices.IndexFunc(n.groups, func(g notifyGroup) bool { return strings.HasPrefix(g.source.Kind, "SELECTED") })
	if i < 0 {
		return nil
	}
	return &n.groups[i]
}

func (n *notification) remember(names *folder.Names) {
	n.known, n.names, n.subs = map[int64]folder.Mailbox{}, map[int64]string{}, names.Subscribed
	for name, box := range names.Boxes {
		n.known[box.ID], n.names[box.ID] = box, name
	}
}

// TellChanges reports the events since its last call.
func (s *Notifier) TellChanges() error {
	n := s.notify
	names, err := s.folders.Names()
	if err != nil {
		s.Log.Warn("imap notify", "error", err)
		return nil // this change is reported together with the next one
	}
	for _, name := range names.Sorted {
		box, exists := names.Boxes[name]
		if !exists {
			continue
		}
		events := n.eventsOf(names, name)
		old, known := n.known[box.ID]
		if events&eventMailboxName != 0 && (!known || n.names[box.ID] != name) {
			s.notifyName(names, name, n.names[box.ID])
		}
		if known && !s.IsSelected(box.ID) && happened(events, &old.Mailbox, &box.Mailbox) {
			if err := s.folders.StatusResponse(name, &box.Mailbox, notifyItems); err != nil {
				return err
			}
		}
	}
	s.notifyGone(names)
	s.notifySubscriptions(names)
	n.remember(names)
	return nil
}

// happened reports whether any of events occurred between two states of a mailbox.
func happened(events notifyEvents, old, now *storage.Mailbox) bool {
	arrived := now.UIDNext - old.UIDNext
	return events&eventMessageNew != 0 && arrived > 0 ||
		events&eventMessageExpunge != 0 && now.Messages < old.Messages+arrived ||
		events&eventFlagChange != 0 && now.HighestModSeq != old.HighestModSeq
}

// notifyName reports a created or renamed mailbox (RFC 5465 section 5.4).
func (s *Notifier) notifyName(names *folder.Names, name, old string) {
	s.W.Raw("* LIST (" + names.ChildrenAttribute(name) + ")")
	s.ListName(name)
	if old != "" {
		s.W.Raw(` ("OLDNAME" (`)
		s.W.Mailbox(old)
		s.W.Raw("))")
	}
	s.W.CRLF()
}

func (s *Notifier) notifyGone(now *folder.Names) {
	n := s.notify
	there := map[int64]bool{}
	for _, box := range now.Boxes {
		there[box.ID] = true
	}
	var gone []string
	before := &folder.Names{Boxes: map[string]folder.Mailbox{}, Subscribed: n.subs}
	for id, name := range n.names {
		before.Boxes[name] = n.known[id]
		if !there[id] {
			gone = append(gone, name)
		}
	}
	slices.Sort(gone)
	for _, name := range gone {
		if _, again := now.Boxes[name]; !again && n.eventsOf(before, name)&eventMailboxName != 0 {
			s.W.Raw(`* LIST (\NonExistent)`)
			s.ListName(name)
			s.W.CRLF()
		}
	}
}

// notifySubscriptions reports subscription changes (RFC 5465 section 5.5).
func (s *Notifier) notifySubscriptions(now *folder.Names) {
	n := s.notify
	for _, name := range now.Sorted {
		if now.Subscribed[name] == n.subs[name] || n.eventsOf(now, name)&eventSubscriptionChange == 0 {
			continue
		}
		s.W.Raw("* LIST (")
		if now.Subscribed[name] {
			s.W.Raw(`\Subscribed`)
		}
		s.W.Byte(')')
		s.ListName(name)
		s.W.CRLF()
	}
}

// Active reports whether the client has asked for notifications.
func (s *Notifier) Active() bool { return s.notify != nil }

// WatchesSelected reports whether the client wants to hear of the selected mailbox between its
// commands, and whether that includes expunges.
func (s *Notifier) WatchesSelected() (expunges, any bool) {
	group := s.notify.selected()
	return group != nil && group.source.Kind == "SELECTED", group != nil
}
