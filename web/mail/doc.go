// Package mail is the webmail.
//
// A [Room] mounts its pages on the shell of package web. The pages parse forms and render results.
// Everything that they do with mailboxes and messages goes through the mail service (package
// internal/mail), which checks rights. Only settings, rules, templates and contacts are read from
// the [Store] directly.
//
// A list shows the conversations of a folder. An open conversation shows its messages from all
// folders. Plain text is converted to HTML here. The HTML of a message is sanitized (package
// sanitize) and shown in a frame with its own URL, no origin, and a policy that loads nothing.
// Remote images are loaded only after a click.
//
// A message that is being written is a draft in the Drafts mailbox from the first time it is saved.
// Sending puts it into the outbox, where it waits for [UndoTime] and can be recalled on any node.
//
// The pages work without JavaScript; mail.js makes them faster. See DESIGN.md in package web.
package mail
