package web

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"trivet/test/internal/harness"
)

const (
	scriptsPage = "/mail/settings/sieve"
	editorPage  = scriptsPage + "/edit"

	invoiceScript = "require [\"fileinto\", \"mailbox\"];\r\n" +
		`if header :contains "subject" "invoice" { fileinto :create "Bills"; }`
)

func addScript(v *harness.Caller, name, source string) string {
	v.T.Helper()
	return v.Showing(200, "is saved", editorPage, "do", "save", "name", name, "source", source, "active", "on")
}

func editorField(page, name string) string {
	return regexp.MustCompile(`name="` + name + `" value="([^"]*)"`).FindStringSubmatch(page)[1]
}

func TestSieveEditor(t *testing.T) {
	t.Parallel()
	n, ann := harness.Office{Node: harness.NewNode(t, "ann", "bob")}, "ann@"+domain
	v := n.Caller(t).Enter("ann", password)
	n.Mail(harness.Stranger, "hello", ann)
	n.Mail(harness.Stranger, "invoice1", ann)
	v.Showing(200, scriptsPage, "/mail/settings/filters")
	n.Has(v.Showing(422, "Line 2 has an error", editorPage, "do", "save", "name", "a", "source", "keep;\r\nkept;"),
		"<mark>2</mark>", "kept;</textarea>")

	try := []string{"do", "try", "source", invoiceScript}
	page := n.Has(v.Showing(200, "File into <strong><bdi>Bills", editorPage, try...), "line 2", "<div>Keep")
	n.Has(v.Showing(200, "<div>Keep", editorPage, append(try, "listed", editorField(page, "listed"))...), "!File into")
	n.Has(v.Showing(200, "File into", editorPage, append(try, "search", "subject:invoice1")...), "!<div>Keep")

	first := editorField(addScript(v, "a", "keep;"), "version")
	v.Showing(422, "Another script", editorPage, "do", "save", "name", "a", "source", "discard;")
	v.Showing(200, "is saved", editorPage, "do", "save", "stored", "a", "version", first,
		"name", "main", "source", invoiceScript, "active", "on")
	v.Showing(422, "changed elsewhere", editorPage, "do", "save", "stored", "main", "version", first,
		"name", "main", "source", "discard;")
	n.Mail(harness.Stranger, "invoice2", ann)
	n.Run("trace "+ann, "“main” filed it in line 2")
	v.Showing(200, "Activate", scriptsPage, "activate", "")
	n.Mail(harness.Stranger, "invoice3", ann)
	n.Subjects(ann, "Bills:invoice2 INBOX:hello INBOX:invoice1 INBOX:invoice3")

	bob := n.Caller(t).Enter("bob", password)
	bob.Showing(422, "no script", editorPage+"?name=main")
	folder := regexp.MustCompile(`value="(\d+)" selected`).FindStringSubmatch(page)[1]
	bob.Showing(200, "No messages", editorPage, append(try, "folder", folder)...)
}

func TestSieveScriptsInAdministration(t *testing.T) {
	t.Parallel()
	n, ann, backup := harness.Office{Node: harness.NewNode(t, "ann")}, "ann@"+domain, t.TempDir()
	v := n.Caller(t).Enter("ann", password)
	addScript(v, "lost", invoiceScript)
	addScript(v, "replaced", "keep;")
	n.BackUp(backup)
	v.Showing(200, "Activate", scriptsPage, "activate", "")
	for _, name := range []string{"lost", "replaced"} {
		v.Showing(200, "New script", scriptsPage, "remove", name, "sure", "1")
	}
	addScript(v, "replaced", `require "include"; redirect "thief@far.example"; include "missing";`)
	restore := "restore " + backup + " --missing --account " + ann
	n.Run(restore, `\"lost\" was restored`, `\"replaced 20`)
	n.Run(restore, "!was restored")
	v.Showing(200, "Bills", editorPage+"?name=lost")

	n.Mail(harness.Stranger, "invoice", ann)
	n.Subjects(ann, "INBOX:Your Sieve script failed INBOX:invoice")
	v.Showing(200, "does not exist", scriptsPage)
	n.Has(n.Outcome("doctor", "--offline"), "1 of 1 failed in the last week")
	n.Run("account lock "+ann, "sieve-script", "thief@far.example")
	export := filepath.Join(t.TempDir(), "ann.zip")
	n.Run("account export " + ann + " " + export)
	archive, err := os.ReadFile(export)
	n.Must(err)
	n.Has(string(archive), "sieve/lost.sieve")
}

func TestSieveRunsOnEveryNode(t *testing.T) {
	t.Parallel()
	c, ann := harness.NewCluster(t, 3, "ann"), "ann@"+domain
	first := c.Leader()
	addScript(first.Caller(t).Enter("ann", password), "main", `require ["duplicate", "fileinto", "mailbox"];
		if duplicate :uniqueid "x" { fileinto :create "Again"; }`)
	harness.Office{Node: first}.Mail(harness.Stranger, "one", ann)
	first.Kill()
	first.Start()
	c.Settle()
	c.Agree() // every node has the script and the tracked ID
	for i, n := range c.Nodes {
		harness.Office{Node: n}.Mail(harness.Stranger, "abc"[i:i+1], ann)
	}
	harness.Office{Node: c.Nodes[2]}.Subjects(ann, "Again:a Again:b Again:c INBOX:one")
	c.Agree()
}
