package main

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/pgsql/dialect"
	"trivet/internal/pgsql/dumpcheck"
	"trivet/internal/pgsql/plpgsql"
	"trivet/node"
	"trivet/node/config"
	"trivet/node/manage"
	"trivet/node/transfer"
	"trivet/storage"
	"trivet/storage/sqlfile"
)

func (c databaseCommands) databaseCheckCommand() *cobra.Command {
	cmd := cli.Command("check DUMP", "List the statements of a PostgreSQL dump that would be refused", 1, 1, nil)
	strict := cmd.Flags().Bool("strict", false, "also exit with 1 if the dump loads, but one of its functions would fail")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return c.checkDump(cmd.Context(), args[0], *strict)
	}
	return cmd
}

// checkDump loads a dump into a temporary node without listeners, and prints what was refused.
func (c databaseCommands) checkDump(ctx context.Context, path string, strict bool) error {
	s := demoSettings()
	s.Listen = config.ListenMap{}
	s.Resolver = "off"
	s.LogLevel = "error"
	var report dumpcheck.Report
	serving, stop := context.WithCancel(ctx)
	defer stop()

	err := nodeCommands(c).temporaryNode(serving, s, func(n *node.Node) error {
		err := c.tryDump(ctx, path, &report)
		if err == nil {
			err = checkBodies(ctx, n.Store, &report)
		}
		if err != nil {
			return fmt.Errorf("%s was not checked completely: %w", path, err)
		}

		stop()
		return nil
	})
	if err := cmp.Or(ctx.Err(), err); err != nil {
		return err
	}
	if report.Statements == 0 {
		return fmt.Errorf("%s has no statements; check that pg_dump succeeded", path)
	}
	if err := c.Print(report, func(w io.Writer) { report.Print(w, path) }); err != nil {
		return err
	}
	if len(report.Refused) > 0 {
		return fmt.Errorf("%s would not load; change the refused statements, and check it again", path)
	}

	if strict && len(report.Failing) > 0 {
		return fmt.Errorf("%s would load, but some of its functions would fail; change them, and check it again", path)
	}
	return nil
}

// dumpDatabase names the database into which a dump is loaded.
const dumpDatabase = "dump"

// checkBodies checks the function bodies of the loaded dump, and adds those that would fail to report.
func checkBodies(ctx context.Context, store *storage.Store, report *dumpcheck.Report) error {
	session, err := store.OpenSQL(ctx, storage.SQLUser{Operator: true}, dumpDatabase, storage.ConsistencySession)
	if err != nil {
		return err
	}
	defer session.Close()

	compiler, err := session.(plpgsql.Session).Compiler(ctx)
	if err != nil {
		return err
	}
	return report.CheckBodies(compiler)
}

// tryDump runs a dump in a new database, and adds each statement to report.
func (c databaseCommands) tryDump(ctx context.Context, path string, report *dumpcheck.Report) error {
	var made storage.Database
	err := c.Ask(ctx, "database.create", manage.NewDatabase{Name: dumpDatabase, Dialect: dialect.PostgreSQL}, &made)
	if err != nil {
		return err
	}

	var notices strings.Builder
	conn, err := transfer.SQLTarget{Database: made.Name, Dir: c.Dir, Notices: &notices}.Open(ctx)
	if err != nil {
		return err
	}
	defer conn.Close(context.WithoutCancel(ctx))

	record := func(line int, statement string, refusal error) {
		report.Add(line, statement, refusal)
		for notice := range strings.Lines(notices.String()) {
			if warning, is := strings.CutPrefix(notice, "WARNING: "); is {
				report.Warn(line, strings.TrimSpace(warning))
			}
		}
		notices.Reset()
	}

	return sqlfile.CheckScript(ctx, sqlfile.Remote(conn), sqlfile.File{Path: path}, record)
}
