package main

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"trivet/imap/migrate"
	"trivet/internal/auth/masteruser"
	"trivet/internal/base/printable"
	"trivet/internal/base/textutil"
)

// mirrorsAtOnce is how many accounts are mirrored at a time: one alone leaves a server waiting for the other.
const mirrorsAtOnce = 3

// onlyAddedNotice belongs into the first line of a result for which onlyAdded is true.
const onlyAddedNotice = "only added messages, because the account's mail was changed here; " +
	"--follow repeats the source's moves, flags and deletions too"

func onlyAdded(r migrate.Imported) bool {
	return r.Mirror != nil && !r.Mirror.Following && len(r.Mailboxes) > 0
}

func printMirrored(w io.Writer, r migrate.Imported) {
	m := r.Mirror
	for _, doubt := range m.Doubts {
		fmt.Fprintf(w, "warning\t%s\n", printable.Escape(doubt))
	}
	for _, difference := range m.Differences {
		fmt.Fprintf(w, "differs\t%s\n", printable.Escape(difference))
	}

	switch {
	case !m.Following: // the first line has said so
	case len(m.Doubts) > 0:
		fmt.Fprintln(w, "Nothing was deleted, because of these warnings.")
	case m.Complete && len(m.Differences) == 0 && !r.DryRun:
		fmt.Fprintln(w, "Both sides were compared, and are the same.")
	}
	if m.Renumbered > 0 {
		fmt.Fprintf(w, "%d messages got new UIDs, so mail clients fetch them again.\n", m.Renumbered)
	}
}

func printCommands(w io.Writer, commands []string) {
	if len(commands) > 0 {
		fmt.Fprintln(w, "These commands share folders as the source does:")
	}
	for _, command := range commands {
		fmt.Fprintf(w, "    %s\n", printable.Escape(command))
	}

	if slices.ContainsFunc(commands, func(c string) bool { return strings.HasSuffix(c, " --password-stdin") }) {
		fmt.Fprintln(w, "# Add < FILE after --password-stdin, or that command takes the next line for the password.")
	}
}

// plainWord matches what a shell takes as it is.
var plainWord = regexp.MustCompile(`^[\w@./:=+-]+$`)

// commandLine returns a command of Trivet for a shell. Folder names come from users, so they are quoted.
func commandLine(words ...string) string {
	line := "trivet"
	for _, word := range words {
		if !plainWord.MatchString(word) {
			word = "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
		}
		line += " " + word
	}
	return line
}

// addShareCommands gives each mirrored account the commands that share its folders, and those that import and share
// the public folders which no earlier account reads.
func (im *imapImport) addShareCommands(list []*listedImport) {
	addresses := map[string]string{} // by user at the source
	readers := map[string][]migrate.Share{}
	mirrored := slices.DeleteFunc(slices.Clone(list), func(e *listedImport) bool { return e.Mirror == nil })
	for _, entry := range list {
		addresses[masteruser.Owner(entry.User)] = entry.Account
	}
	for _, entry := range mirrored {
		for _, share := range entry.Mirror.Public {
			share.User = entry.Account
			readers[share.Folder] = append(readers[share.Folder], share)
		}
	}

	taken := map[string]bool{}
	for _, entry := range list {
		taken[strings.ToLower(entry.Account)] = true
	}

	for _, entry := range mirrored {
		m, domain := entry.Mirror, textutil.DomainOf(entry.Account)
		for _, share := range m.Shares {
			if !strings.Contains(share.User, "@") {
				share.User = cmp.Or(addresses[share.User], share.User+"@"+domain)
			}
			m.Commands = append(m.Commands, shareCommand(entry.Account, cmp.Or(addresses[share.User], share.User), share))
		}

		public := slices.DeleteFunc(slices.Clone(m.Public), func(s migrate.Share) bool { return readers[s.Folder] == nil })
		if len(public) == 0 {
			continue
		}

		holder := claimHolder(taken, domain)
		m.Commands = append(m.Commands, commandLine("account", "set", holder, "--remove-password"), im.sharedImport(holder, entry.User, public))
		for _, folder := range public {
			for _, share := range readers[folder.Folder] {
				m.Commands = append(m.Commands, shareCommand(holder, share.User, share))
			}
			delete(readers, folder.Folder)
		}
	}
}

// claimHolder returns an address for the account that holds public folders.
func claimHolder(taken map[string]bool, domain string) string {
	domain = strings.ToLower(domain)
	holder := "public@" + domain
	for n := 2; taken[holder]; n++ {
		holder = fmt.Sprintf("public%d@%s", n, domain)
	}

	taken[holder] = true
	return holder
}

func shareCommand(owner, colleague string, s migrate.Share) string {
	return commandLine("account", "access", "add", owner, colleague, s.Level, "--folder", s.Folder)
}

// sharedImport returns the command that mirrors shared folders with this import's credentials.
func (im *imapImport) sharedImport(account, user string, folders []migrate.Share) string {
	words := []string{"import", "imap", im.source.Server.URL(), "--mirror", "--account", account, "--user", user}
	for _, f := range folders {
		words = append(words, "--shared", f.Folder)
	}

	for _, flag := range [][2]string{{"--pin", im.source.Pin}, {"--oauth", im.oauthFile}, {"--token-command", im.tokenCommand}} {
		if flag[1] != "" {
			words = append(words, flag[:]...)
		}
	}
	if im.stdin {
		words = append(words, "--password-stdin")
	}
	return commandLine(words...)
}
