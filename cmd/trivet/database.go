package main

import (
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

// databaseCommands are the commands for databases and API tokens.
type databaseCommands struct{ *cli.Invocation }

func (c databaseCommands) databaseCommand() *cobra.Command {
	database := cli.Group("database", "Manage SQL databases")
	token := cli.Group("token", "API tokens for SQL over HTTP")
	token.AddCommand(
		c.tokenAddCommand(),
		cli.Command("list ADDRESS", "List the tokens of an account", 1, 1, c.tokenList),
		cli.Command("remove ADDRESS NAME", "Revoke a token", 2, 2, c.tokenRemove),
	)
	database.AddCommand(
		c.databaseCreateCommand(),
		c.databaseListCommand(),
		cli.DeclaredWithCheck(c.Invocation, manage.ConvertDatabase, printConversion, checkConversion),
		c.databaseDropCommand(),
		c.databaseRestoreCommand(),
		c.databaseGrantCommand(),
		c.databaseQuotaCommand(),
		cli.Command("feed NAME on|off", "Turn the change feed of a database on or off", 2, 2,
			c.databaseFeed),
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
	cmd := cli.Command("create NAME", "Create an empty database", 1, 1, nil)
	cmd.Flags().StringVar(&in.Owner, "owner", "",
		"account that owns it; the first administrator if not given")
	cmd.Flags().Var(&quota, "quota", "maximum size in bytes; 0: unlimited")
	cmd.Flags().StringVar(&in.Dialect, "dialect", dialect.Auto,
		"its SQL: postgresql, sqlite, or auto, which guesses for each table")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := dialect.Check(in.Dialect); err != nil {
			return cli.UsageOf(cmd, err)
		}
		in.Name, in.Quota = args[0], int64(quota)
		var made storage.Database
		if err := c.Ask(cmd.Context(), "database.create", in, &made); err != nil {
			return err
		}
		if made.Dialect == "" && in.Dialect != dialect.Auto { // an older node ignores the dialect
			return fmt.Errorf("database %s was created with the dialect auto, because the node runs "+
				"an older release; upgrade it, and run 'trivet database convert'", made.Name)
		}
		return c.Print(made, func(w io.Writer) {
			fmt.Fprintf(w, "database %s belongs to %s; open it with 'trivet sql%s -d %[1]s'\n",
				made.Name, made.Owner, c.Dir.Flag())
			if !cmd.Flags().Changed("dialect") {
				fmt.Fprintf(w, "its dialect is guessed for each table; choose one with "+
					"'trivet database convert%s %s --dialect postgresql' (or sqlite)\n",
					c.Dir.Flag(), made.Name)
			}
		})
	}
	return cmd
}

func (c databaseCommands) databaseListCommand() *cobra.Command {
	var in manage.DatabaseList
	cmd := cli.Command("list", "List the databases", 0, 0, nil)
	cmd.Flags().BoolVar(&in.Dropped, "dropped", false,
		"include databases dropped in the last week, which can be restored")
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		databases := []storage.Database{}
		if err := c.Ask(cmd.Context(), "database.list", in, &databases); err != nil {
			return err
		}
		return c.Print(databases, func(w io.Writer) {
			fmt.Fprintln(w, "NAME\tOWNER\tDIALECT\tSIZE\tQUOTA\tGRANTS\tNOTES")
			for _, d := range databases {
				fmt.Fprintf(w, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", d.Name, d.Owner, d.Dialect,
					config.Size(d.Bytes).Rounded(), databaseQuotaOf(d), grantsOf(d),
					databaseNotes(d))
			}
		})
	}
	return cmd
}

func printConversion(w io.Writer, r manage.DatabaseConverted) {
	for _, line := range r.Problems {
		fmt.Fprintln(w, printable.Escape(line))
	}
	for _, line := range r.Notes {
		fmt.Fprintln(w, "note:", printable.Escape(line))
	}
	if r.Converted {
		fmt.Fprintf(w, "database %s has the dialect %s; %d rows of %d tables were rewritten\n",
			r.Name, r.Dialect, r.Rows, r.Tables)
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
	cmd := cli.Command("drop NAME", "Drop a database; for a week it can be restored", 1, 1, nil)
	yes := cmd.Flags().Bool("yes", false, "do not ask for confirmation")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !*yes {
			fmt.Fprintf(c.Err, "Drop database %s? Type its name to confirm: ", args[0])
			var typed string
			if _, err := fmt.Fscanln(c.In, &typed); err != nil || typed != args[0] {
				return fmt.Errorf("database %s was not dropped; type its name to confirm, or give --yes",
					args[0])
			}
		}
		return c.Remove(cmd, "database.drop", control.Named{Name: args[0]})
	}
	return cmd
}

func (c databaseCommands) databaseRestoreCommand() *cobra.Command {
	var in manage.DatabaseRestore
	cmd := cli.Command("restore NAME", "Restore a dropped or quarantined database", 1, 1, nil)
	cmd.Flags().StringVar(&in.As, "as", "", "restore it under this name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Name = args[0]
		var back storage.Database
		if err := c.Ask(cmd.Context(), "database.restore", in, &back); err != nil {
			return err
		}
		return c.Print(back, cli.Line("restored database %s", back.Name))
	}
	return cmd
}

func (c databaseCommands) databaseGrantCommand() *cobra.Command {
	var revoke bool
	cmd := cli.Command("grant NAME ADDRESS [read|write|own]", "Let an account use a database", 2, 3,
		nil)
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

func (c databaseCommands) databaseQuotaCommand() *cobra.Command {
	var quota config.Size
	cmd := cli.Command("quota NAME", "Limit the size of a database", 1, 1, nil)
	cmd.Flags().Var(&quota, "size", "maximum size in bytes; 0: unlimited")
	_ = cmd.MarkFlagRequired("size") // the flag exists
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var changed storage.Database
		if err := c.Ask(cmd.Context(), "database.quota",
			manage.DatabaseQuota{Name: args[0], Quota: int64(quota)}, &changed); err != nil {
			return err
		}
		return c.Print(changed, cli.Line("database %s uses %s; quota: %s", changed.Name,
			config.Size(changed.Bytes).Rounded(), databaseQuotaOf(changed)))
	}
	return cmd
}

func (c databaseCommands) databaseFeed(cmd *cobra.Command, args []string) error {
	if args[1] != "on" && args[1] != "off" {
		return cli.UsageOf(cmd, fmt.Errorf("the second argument must be on or off"))
	}
	var changed storage.Database
	if err := c.Ask(cmd.Context(), "database.feed",
		manage.DatabaseFeed{Name: args[0], On: args[1] == "on"}, &changed); err != nil {
		return err
	}
	return c.Print(changed, cli.Line("the change feed of %s is %s", changed.Name, map[string]string{
		"on":  "enabled",
		"off": "disabled",
	}[args[1]]))
}

func (c databaseCommands) tokenAddCommand() *cobra.Command {
	var in manage.TokenChange
	cmd := cli.Command("add ADDRESS", "Create a token for an account, and show it once", 1, 1, nil)
	cmd.Flags().StringVar(&in.Name, "name", "program", "name of the token")
	cmd.Flags().DurationVar(&in.Valid, "valid", 0, "how long it is valid; 0: no expiry")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		in.Address = args[0]
		var made manage.TokenMade
		if err := c.Ask(cmd.Context(), "token.add", in, &made); err != nil {
			return err
		}
		return c.Print(made, cli.Line("token (shown only now): %s", made.Token))
	}
	return cmd
}

func (c databaseCommands) tokenList(cmd *cobra.Command, args []string) error {
	tokens := []storage.Token{}
	if err := c.Ask(cmd.Context(), "token.list", manage.TokenChange{Address: args[0]},
		&tokens); err != nil {
		return err
	}
	return c.Print(tokens, func(w io.Writer) {
		for _, t := range tokens {
			expires := "indefinitely"
			if t.Expires != nil {
				expires = "until " + t.Expires.Format(time.DateTime)
			}
			fmt.Fprintf(w, "%s\tmade %s\tgood %s\n", t.Name, t.Created.Format(time.DateTime),
				expires)
		}
	})
}

func (c databaseCommands) tokenRemove(cmd *cobra.Command, args []string) error {
	var out control.Removed
	if err := c.Ask(cmd.Context(), "token.remove",
		manage.TokenChange{Address: args[0], Name: args[1]}, &out); err != nil {
		return err
	}
	return c.Print(out, cli.Line("token %s is revoked", args[1]))
}
