package main

import (
	"testing"

	"trivet/imap/migrate"
)

func TestPublicFoldersGoToNoListedAccount(t *testing.T) {
	reader := &migrate.Mirrored{Public: []migrate.Share{{Folder: "Public/Notices", Level: "read"}}}
	new(imapImport).addShareCommands([]*listedImport{
		{Account: "ann@example.org", User: "ann", Imported: migrate.Imported{Mirror: reader}},
		{Account: "Public@example.org", User: "public"},
	})

	if got, want := reader.Commands[0], "trivet account set public2@example.org --remove-password"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
