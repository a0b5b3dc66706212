// Package fetch collects mail from the users' accounts at other servers, over IMAP.
//
// A source is one mailbox at another server. The leader makes a pass over each source that is due: it
// lists the UIDs there, and fetches those that the replicated state has not seen. One command both
// delivers a message and marks it as seen, and is refused if it is marked already. So a pass may be
// killed at any point, or run beside that of a former leader, without losing or doubling a message.
// Only marked messages are deleted at the source.
//
// Each mark has a digest of the message. If the source renumbers its mailbox, all messages are read
// again, and those with a known digest only get their marks moved. A server that was restored from a
// snapshot may reuse UIDs, so a message that an earlier pass marked is read again before it is deleted.
// After a restore of this server, mail from after the backup is fetched again if the source still has it.
//
// A message that the account has, or has imported, only gets its mark; see package imported.
//
// A source uses TLS unless it is imap:// on this machine; see migrate.Server.
//
// Its feature.Part, with the operations and findings, is in node/fetching, and its pages in web/fetching.
package fetch
