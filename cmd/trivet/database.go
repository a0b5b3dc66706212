package main

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/cmd/trivet/dbmailcmd"
	"trivet/internal/base/printable"
	"trivet/internal/pgsql/dialect"
	"trivet/node/config"
	"trivet/node/control"
	"trivet/node/manage"
	"trivet/storage"
)

// databaseCommands are the commands for databases and their tokens.
type databaseCommands struct{ *cli.Invocation }

func (c databaseCommands) databaseCommand() *cobra.Command {
	database := cli.Group("database", "Manage SQL databases")
	token := cli.Group("token", "Database tokens for SQL over HTTP")
	token.AddCommand(
		cli.DeclaredAs[newToken](c.Invocation, "token.add", "add ADDRESS",
			"Create a token for an account, and show it once", printNewToken),
		cli.DeclaredAs[tokenOwner](c.Invocation, "token.list", "list ADDRESS",
			"List the tokens of an account", printTokens),
		cli.DeclaredAs[tokenName](c.Invocation, "token.remove", "remove ADDRESS NAME",
			"Revoke a token", printRevokedToken),
	)

	database.AddCommand(
		c.databaseCreateCommand(),
		cli.DeclaredAs[databaseFilter](c.Invocation, "database.list", "list",
			"List the databases", printDatabases),
		cli.DeclaredWithCheck(c.Invocation, manage.ConvertDatabase, printConversion, checkConversion),
		c.databaseDropCommand(),
		c.databaseEraseCommand(),
		cli.DeclaredAs[databaseRestore](c.Invocation, "database.restore", "restore NAME",
			"Restore a dropped or quarantined database", printRestoredDatabase),
		c.databaseGrantCommand(),
		c.databaseSetCommand(),
		c.databaseQuotaCommand(),
		cli.Command("feed NAME on|off", "Turn the change feed of a database on or off", 2, 2,
			c.databaseFeed),
		c.databaseCheckCommand(),
		c.databaseImportCommand(),
		c.databaseExportCommand(),
		token,
	)
	database.AddCommand(dbmailcmd.Database(c.Invocation)...)
	return database
}

func (c databaseCommands) databaseCreateCommand() *cobra.Command {
	var in manage.NewDatabase
	var quota config.Size
	cmd := cli.Command("add NAME", "Create an empty database", 1, 1, nil)
	cmd.Flags().StringVar(&in.Owner, "owner", "",
		"account that owns it; the first administrator if not given")
	cmd.Flags().Var(&quota, "quota", "maximum size in bytes; 0: unlimited")
	cmd.Flags().StringVar(&in.Dialect, "dialect", "",
		"its SQL: postgresql, sqlite, or auto, which guesses for each table; if not given, postgresql, or that of a SQLite file imported first")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := dialect.Check(in.Dialect); err != nil {
			return cli.UsageOf(cmd, err)
		}

		in.Name = args[0]
		in.Quota = int64(quota)

		var made storage.Database
		if err := c.Ask(cmd.Context(), "database.create", in, &made); err != nil {
			return err
		}

		return c.Print(made, func(w io.Writer) {
			fmt.Fprintf(w, "database %s belongs to %s, and has the dialect %s; open it with 'trivet sql%s -d %[1]s'\n",
				made.Name, made.Owner, made.Dialect, c.Dir.Flag())
		})
	}
	return cmd
}

type databaseFilter struct {
	Dropped bool `json:"dropped" help:"include databases dropped in the last week, which can be restored"`
}

func printDatabases(w io.Writer, databases []storage.Database) {
	fmt.Fprintln(w, "NAME\tOWNER\tDIALECT\tSIZE\tQUOTA\tGRANTS\tNOTES")
	for _, d := range databases {
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", d.Name, d.Owner, d.Dialect,
			config.Size(d.Bytes).Rounded(), databaseQuotaOf(d), grantsOf(d),
			databaseNotes(d))
	}
}

func printConversion(w io.Writer, r manage.DatabaseConverted) {
	for _, line := range r.Problems {
		fmt.Fprintln(w, printable.Escape(line))
	}

	for _, line := range r.Notes {
		fmt.Fprintln(w, "note:", printable.Escape(line))
	}

	if r.Converted {
		fmt.Fprintf(w, "database %s has the dialect %s; %d rows of %s were rewritten\n",
			r.Name, r.Dialect, r.Rows, tableCount(r.Tables))
	} else if r.DryRun && len(r.Problems) == 0 {
		fmt.Fprintf(w, "database %s fits the dialect %s; nothing has changed\n", r.Name, r.Dialect)
	}
}

func checkConversion(r manage.DatabaseConverted) error {
	if len(r.Problems) == 0 {
		return nil
	}
	return fmt.Errorf("database %s does not fit the dialect %s, and nothing has changed; correct the "+
		"problems (%d), and convert it again", r.Name, r.Dialect, int64(len(r.Problems))+r.Unlisted)
}

func databaseQuotaOf(d storage.Database) string {
	if d.Quota == 0 {
		return "unlimited"
	}
	return config.Size(d.Quota).Rounded()
}

func grantsOf(d storage.Database) string {
	var all []string
	for _, g := range d.Grants {
		all = append(all, g.Address+" "+g.Privilege)
	}
	return strings.Join(all, ", ")
}

func databaseNotes(d storage.Database) string {
	var notes []string
	if d.Dropped != nil {
		notes = append(notes,
			"dropped, kept until "+d.Dropped.Add(storage.DropKeeps).Format(time.DateTime))
	}
	if d.Quarantine != "" {
		notes = append(notes, "quarantined: "+d.Quarantine)
	}
	if d.Behind != "" {
		notes = append(notes, "this node is fetching a new copy: "+d.Behind)
	}
	return strings.Join(notes, "; ")
}

func (c databaseCommands) databaseDropCommand() *cobra.Command {
	cmd := cli.Command("remove NAME", "Drop a database; for a week it can be restored", 1, 1, nil)
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*yes && !c.confirmsName("Drop database %s?", args[0]) {
			return fmt.Errorf("database %s was not dropped; type its name to confirm, or give --yes", args[0])
		}
		return c.Remove(cmd, "database.drop", control.Named{Name: args[0]})
	}
	return cmd
}

func (c databaseCommands) databaseEraseCommand() *cobra.Command {
	cmd := cli.Command("erase NAME", "Delete the dropped databases of this name for good, and free their space", 1, 1, nil)
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*yes && !c.confirmsName("Erase the dropped database %s for good?", args[0]) {
			return fmt.Errorf("database %s was not erased; type its name to confirm, or give --yes", args[0])
		}
		return cli.Call(c.Invocation, cmd, "database.erase", control.Named{Name: args[0]}, func(w io.Writer, r control.Removed) {
			fmt.Fprintf(w, "%s is erased; earlier backups still have it\n", r.Removed)
		})
	}
	return cmd
}

// confirmsName asks a question about a database, and reports whether the user types its name.
func (c databaseCommands) confirmsName(question, name string) bool {
	fmt.Fprintf(c.Err, question+" Type its name to confirm: ", name)
	var typed string
	_, err := fmt.Fscanln(c.In, &typed)
	return err == nil && typed == name
}

type databaseRestore struct {
	Name string `json:"name"`
	As   string `json:"as" help:"restore it under this name"`
}

func printRestoredDatabase(w io.Writer, back storage.Database) {
	fmt.Fprintf(w, "restored database %s\n", back.Name)
}

func (c databaseCommands) databaseGrantCommand() *cobra.Command {
	var revoke bool
	cmd := cli.Command("grant NAME ADDRESS [read|write|own]",
		"Let an account read a database, also write its rows, or also change its schema", 2, 3, nil)
	cmd.Flags().BoolVar(&revoke, "revoke", false, "revoke its privilege")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := manage.DatabaseGrant{Name: args[0], Address: args[1]}
		if len(args) == 3 {
			in.Privilege = args[2]
		}

		if revoke != (in.Privilege == "") {
			return cli.UsageOf(cmd, fmt.Errorf("give either a privilege (read, write or own) or --revoke"))
		}

		var changed storage.Database
		if err := c.Ask(cmd.Context(), "database.grant", in, &changed); err != nil {
			return err
		}
		if revoke {
			return c.Print(changed, cli.Line("%s no longer has access to %s", in.Address, in.Name))
		}

		return c.Print(changed, cli.Line("granted %s the %s privilege on %s", in.Address, in.Privilege, in.Name))
	}
	return cmd
}

func (c databaseCommands) databaseSetCommand() *cobra.Command {
	cmd := cli.Command("set NAME", "Change the owner or the quota of a database", 1, 1, nil)

	var quota config.Size
	flags := cmd.Flags()
	owner := flags.String("owner", "", "account that owns it")
	flags.Var(&quota, "quota", "maximum size in bytes; 0: unlimited")
	flags.Var(&quota, "size", "the same as --quota")
	cli.HideDefaults(cmd, "quota", "size")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in := map[string]any{"name": args[0]}
		if flags.Changed("quota") || flags.Changed("size") {
			in["quota_bytes"] = int64(quota)
		}
		if flags.Changed("owner") {
			in["owner"] = *owner
		}

		if len(in) == 1 {
			return cli.UsageOf(cmd, errors.New("give --owner or --quota"))
		}
		return cli.Call(c.Invocation, cmd, "database.set", in, func(w io.Writer, d storage.Database) {
			printDatabases(w, []storage.Database{d})
		})
	}
	return cmd
}

func (c databaseCommands) databaseQuotaCommand() *cobra.Command {
	var quota config.Size
	cmd := cli.Command("quota NAME", "Limit the size of a database", 1, 1, nil)
	cmd.Flags().Var(&quota, "size", "maximum size in bytes; 0: unlimited")
	_ = cmd.MarkFlagRequired("size") // the flag exists

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return cli.Call(c.Invocation, cmd, "database.quota",
			manage.DatabaseQuota{Name: args[0], Quota: int64(quota)},
			func(w io.Writer, changed storage.Database) {
				fmt.Fprintf(w, "database %s uses %s; quota: %s\n", changed.Name,
					config.Size(changed.Bytes).Rounded(), databaseQuotaOf(changed))
			})
	}
	return cmd
}

func (c databaseCommands) databaseFeed(cmd *cobra.Command, args []string) error {
	if args[1] != "on" && args[1] != "off" {
		return cli.UsageOf(cmd, fmt.Errorf("the second argument must be on or off"))
	}

	return cli.Call(c.Invocation, cmd, "database.feed",
		manage.DatabaseFeed{Name: args[0], On: args[1] == "on"},
		func(w io.Writer, changed storage.Database) {
			state := "disabled"
			if args[1] == "on" {
				state = "enabled"
			}
			fmt.Fprintf(w, "the change feed of %s is %s\n", changed.Name, state)
		})
}
