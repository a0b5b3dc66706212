package imap

import (
	"trivet/imap/internal/command"
	"trivet/imap/internal/edit"
	"trivet/imap/internal/fetch"
	"trivet/imap/internal/folder"
	"trivet/imap/internal/notify"
	"trivet/imap/internal/search"
	"trivet/imap/internal/urlauth"
)

// handler runs a command in a session.
type handler func(*session, *command.Call) error

// These functions adapt a method of one of the session's parts to a handler.

func byFolders(method func(*folder.Folders, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.folders, c) }
}

func byURLs(method func(*urlauth.Resolver, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.urls, c) }
}

func byFetcher(method func(*fetch.Fetcher, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.fetcher, c) }
}

func bySearcher(method func(*search.Searcher, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.searcher, c) }
}

func byEditor(method func(*edit.Editor, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.editor, c) }
}

func byNotifier(method func(*notify.Notifier, *command.Call) error) handler {
	return func(s *session, c *command.Call) error { return method(s.notifier, c) }
}
