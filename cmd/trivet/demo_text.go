package main

import (
	"fmt"
	"io"
	"os"

	"trivet/internal/base/printable"
	"trivet/node/config"
	"trivet/node/datadir"
)

// commands returns example command lines that the user can paste into a shell.
func (d demoInfo) commands(dir datadir.Dir) []string {
	ann, bob := d.Accounts[0], d.Accounts[1]
	var try []string
	if smtp, ok := d.Listen[config.ListenSMTP]; ok {
		try = append(try,
			fmt.Sprintf("swaks --server %s --from you@home.example --to %s --header 'Subject: "+
				"Hello' --body 'It works.'", smtp, ann.Address))
	}

	if submission, ok := d.Listen[config.ListenSubmission]; ok {
		try = append(try,
			fmt.Sprintf("swaks --server %s --auth PLAIN --auth-user %s --auth-password %s --from "+
				"%[2]s --to %[4]s --header 'Subject: From a user'", submission, bob.Address,
				bob.Password, ann.Address))
	}

	if imap, ok := d.Listen[config.ListenIMAP]; ok {
		try = append(try,
			fmt.Sprintf("curl -s --user '%s:%s' 'imap://%s/INBOX;MAILINDEX=1'", ann.Address,
				ann.Password, imap),
			fmt.Sprintf("mutt -e 'set ssl_starttls=no ssl_force_tls=no imap_user=%s imap_pass=%s "+
				"folder=imap://%s' -f imap://%[3]s/INBOX", bob.Address, bob.Password, imap))
	}

	if imaps, ok := d.Listen[config.ListenIMAPS]; ok && d.Trust != "" {
		try = append(try,
			fmt.Sprintf("curl -s --cacert %s --user '%s:%s' 'imaps://%s/INBOX;MAILINDEX=1'",
				d.Trust, ann.Address, ann.Password, imaps))
	}
	if http, ok := d.Listen[config.ListenHTTP]; ok {
		try = append(try, fmt.Sprintf("curl -s http://%s/metrics | grep ^trivet_", http))
	}

	try = append(try, d.sqlCommands(dir)...)
	return append(try, fmt.Sprintf("%s account list --data %s", os.Args[0], dir))
}

func (c nodeCommands) printDemo(d demoInfo) error {
	if isTerminal(printable.Unwrap(c.Out)) {
		return c.Print(d, d.terminalText)
	}
	return c.Print(d, d.text)
}

func (d demoInfo) text(w io.Writer) {
	d.printAccess(w)
	d.printCommands(w)
	d.printEnding(w)
}

// terminalText puts the addresses and passwords after the commands, which would push them off the screen.
func (d demoInfo) terminalText(w io.Writer) {
	d.printCommands(w)
	fmt.Fprintln(w)
	d.printAccess(w)
	d.printEnding(w)
}

func (d demoInfo) printAccess(w io.Writer) {
	fmt.Fprintf(w, "Trivet hosts %s on this machine, with %d messages.\n\n", d.Domain, d.Messages)
	if len(d.Nodes) > 0 {
		d.nodesText(w)
	} else {
		for _, name := range config.ListenNames {
			if address, ok := d.Listen[name]; ok {
				fmt.Fprintf(w, "  %s\t%s\n", name, address)
			}
		}
	}

	fmt.Fprintln(w)
	for _, a := range d.Accounts {
		fmt.Fprintf(w, "  %s\tpassword %s\n", a.Address, a.Password)
	}
}

func (d demoInfo) printCommands(w io.Writer) {
	fmt.Fprint(w, "\nTry:\n\n")
	for _, command := range d.Try {
		fmt.Fprintf(w, "  %s\n", command)
	}
}

func (d demoInfo) printEnding(w io.Writer) {
	fmt.Fprintln(w)
	if d.Trust != "" {
		fmt.Fprintf(w, "Self-signed certificate: %s\n", d.Trust)
	}

	fate := "is removed at the end"
	if d.Kept {
		fate = "is kept"
	}
	fmt.Fprintf(w, "%s %s. Stop with Ctrl-C.\n", d.Data, fate)

	address, ok := d.Listen[config.ListenHTTP]
	if !ok {
		return
	}

	fmt.Fprintln(w)
	if d.hasFirm {
		fmt.Fprintf(w, "Dashboard: http://%s/sql/%s/dashboard\n", address, firmDatabase)
	}
	fmt.Fprintf(w, "Try SPF, spam and more: http://%s/docs/demo\n", address)
	fmt.Fprintf(w, "Open http://%s/ and log in as %s, password %s\n", address, d.Accounts[0].Address, d.Accounts[0].Password)
}
