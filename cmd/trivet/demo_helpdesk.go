package main

import (
	"context"
	_ "embed"
	"encoding/json"

	"trivet/internal/pgsql/dialect"
	"trivet/node/config"
)

// helpDeskSQL is the schema of docs/howto/help-desk.md.
//
//go:embed demo/helpdesk.sql
var helpDeskSQL string

const (
	helpDeskDatabase = "helpdesk"
	helpDeskAddress  = "help@" + config.DemoDomain
)

// makeHelpDesk creates the demo's help desk on an alias of its owner.
func (c nodeCommands) makeHelpDesk(ctx context.Context, owner demoAccount) error {
	type request = map[string]any
	for _, step := range []struct {
		operation string
		in        request
	}{
		{"alias.add", request{"address": helpDeskAddress, "targets": []string{owner.Address}}},
		{"database.create", request{"name": helpDeskDatabase, "owner": owner.Address, "dialect": dialect.PostgreSQL}},
		{"database.outbox", request{"name": helpDeskDatabase, "send_from": []string{helpDeskAddress}}},
		{"database.inbox", request{"name": helpDeskDatabase, "address": helpDeskAddress}},
	} {
		if err := c.Ask(ctx, step.operation, step.in, &json.RawMessage{}); err != nil {
			return err
		}
	}

	return c.runDemoSQL(ctx, helpDeskDatabase, helpDeskSQL)
}
