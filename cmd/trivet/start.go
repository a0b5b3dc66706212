package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"os"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/internal/feature/founding"
	"trivet/internal/node/startup"
	"trivet/node"
	"trivet/node/cluster"
	"trivet/node/config"
	"trivet/storage"
)

// starter holds the flags of `trivet start`.
type starter struct {
	nodeCommands
	flags *pflag.FlagSet
	load  func(file string) (config.Settings, error)

	plan       founding.Plan
	members    []string
	secretFile string
}

func (c nodeCommands) startCommand() *cobra.Command {
	cmd := cli.Command("start", "Set up or join if the data directory is empty, then serve", 0, 0, nil)
	flags := cmd.Flags()
	st := &starter{nodeCommands: c, flags: flags}

	flags.String(startup.ConfigFlag, "", "TOML `FILE` whose keys are the names of these flags")
	flags.StringVar(&st.plan.Admin, "admin", "", "at founding: `ADDRESS` of the first administrator, whose domain is hosted")
	flags.StringVar(&st.plan.AdminPasswordFile, "admin-password-file", "", "at founding: `FILE` with that administrator's password")
	flags.StringVar(&st.plan.ServiceName, "service-name", "", "host `NAME` under which clients reach any node, unless the cluster has had one")
	flags.StringVar(&st.plan.SettingsFile, "settings-file", "", "at founding: `FILE` to apply, as by 'trivet settings apply'")
	flags.StringSliceVar(&st.members, "members", nil, "the three `NAMES` of a cluster, each HOST or HOST:PORT; the same on all")
	flags.StringVar(&st.secretFile, "cluster-secret-file", "", "`FILE` with the members' secret of at least 32 random characters")
	flags.StringVar(&st.plan.InvitationFile, "invitation-file", "", "`FILE` with a token of 'trivet cluster invite', to join with")
	flags.BoolVar(&st.plan.Plain, "plain", false, plainJoinHelp)
	st.load = settingFlags(cmd, config.Default())

	cmd.Long += `
Every flag is also a variable, such as TRIVET_ADMIN_PASSWORD_FILE, and a key of --config.
Flags override variables, these override --config, and that overrides node.toml.
The first start saves its settings there. One that came from a variable ends with that variable.
The command can be killed and repeated at any time.`
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return st.run(cmd.Context()) }
	return cmd
}

func (st *starter) run(ctx context.Context) error {
	if err := startup.Fill(st.flags); err != nil {
		return err
	}

	early, _ := st.load("") // later loads report errors
	log := config.NewLogger(st.Err, early)
	inherited := inheritListeners(log)
	for _, name := range startup.UnknownVariables(st.flags, os.Environ()) {
		log.Warn("ignoring a variable that is no flag of 'trivet start'", "name", name)
	}

	err := node.WaitFor(ctx, log, func() error { return st.setUpIfEmpty(ctx, log) })
	if ctx.Err() != nil {
		return nil
	}
	if err != nil {
		return err
	}

	dropped, err := st.Dir.DropRemovedVariables(st.flags, withSieve(config.Default()).Listen)
	if err != nil {
		return err
	}
	if len(dropped) > 0 {
		log.Info("dropped the settings whose variables are no longer set", "keys", strings.Join(dropped, ","))
	}

	s, err := st.settings()
	if err != nil {
		return err
	}

	log = config.NewLogger(st.Err, s)
	options := node.Options{Settings: s, Log: log, Inherited: inherited, Description: st.plan.Description,
		ServiceName: st.plan.ServiceName, ListenGiven: st.flags.Changed(config.KeyListen)}
	return st.serve(ctx, options, func(*node.Node) error { return notifyReady(log) })
}

func (st *starter) setUpIfEmpty(ctx context.Context, log *slog.Logger) error {
	return st.Dir.IfEmpty(func() error {
		if err := st.checkVolume(); err != nil {
			return err
		}
		if err := st.checkPlan(); err != nil {
			return err
		}

		s, err := st.settings()
		if err != nil {
			return err
		}
		if st.plan.Description != nil && s.Node != "" {
			return config.Usagef("leave out node: a member gets a new ID whenever it joins")
		}

		prepared, err := textfile.ReadFile(st.Dir.SettingsFile())
		if err != nil && !os.IsNotExist(err) {
			return err
		}
		if err := s.MarkVariables(st.flags, prepared); err != nil {
			return err
		}

		if st.plan.Given, err = st.explicitKeys(prepared); err != nil {
			return err
		}
		if !st.plan.Given(config.KeyListen) {
			s = withSieve(s)
		}
		return node.SetUpByPlan(ctx, st.Dir, s, log, st.plan)
	})
}

// explicitKeys returns a function that reports whether a flag or a prepared node.toml sets a key.
func (st *starter) explicitKeys(text []byte) (func(key string) bool, error) {
	var prepared map[string]any
	err := toml.Unmarshal(text, &prepared)
	return func(key string) bool { return prepared[key] != nil || st.flags.Changed(key) }, err
}

// checkPlan checks the names in the plan, and makes them canonical.
func (st *starter) checkPlan() (err error) {
	if st.plan.Admin != "" {
		st.plan.Admin, err = cli.NewAddressArgument(st.plan.Admin)
		if err != nil {
			return fmt.Errorf("admin: %w", err)
		}
	}

	st.plan.ServiceName, err = canonicalServiceName(st.plan.ServiceName)
	return err
}

// settings loads the settings as serve does, and adds what a member of a cluster needs.
func (st *starter) settings() (config.Settings, error) {
	stored := config.Default()
	s, err := st.load(st.Dir.SettingsFile())
	if err := cmp.Or(err, stored.ReadFile(st.Dir.SettingsFile())); err != nil {
		return s, err
	}

	s.Listen = maps.Clone(s.Listen) // all loads share the default
	if stored.Node != "" && s.Node != stored.Node {
		return s, config.Usagef("node is %s, but %s belongs to node %s, which cannot be renamed", s.Node, st.Dir, stored.Node)
	}

	// The cluster listener outlasts a list of listeners that omits it: 'cluster invite' may have opened it.
	defaultClusterListener(s.Listen, stored.Listen[config.ListenCluster])

	switch {
	case len(st.members) > 0 || st.secretFile != "":
		if err := st.describe(&s); err != nil {
			return s, err
		}
	case st.plan.InvitationFile != "":
		defaultClusterListener(s.Listen, cluster.JoinSettings().Listen[config.ListenCluster])
	}
	return s, nil
}

// defaultClusterListener sets the cluster listener to address, unless listen already has one.
func defaultClusterListener(listen config.ListenMap, address string) {
	if listen[config.ListenCluster] == "" && address != "" {
		listen[config.ListenCluster] = address
	}
}

// describe puts the description into the plan, and makes this node's name in it the cluster address.
func (st *starter) describe(s *config.Settings) error {
	if len(st.members) == 0 || st.secretFile == "" {
		return config.Usagef("members and cluster-secret-file must be set together")
	}

	secret, err := founding.ReadSecret(st.secretFile)
	if err != nil {
		return fmt.Errorf("cluster-secret-file: %w", err)
	}

	machine, _ := os.Hostname() // an empty name matches no member
	self := cmp.Or(string(s.ClusterAddress), string(s.Hostname), machine)
	st.plan.Description, err = founding.Describe(st.members, self, strings.TrimSpace(secret))
	if err != nil {
		return config.Usagef("%w", err)
	}

	name := st.plan.Description.Self()
	_, port, _ := net.SplitHostPort(name)
	s.ClusterAddress = config.Text(name)
	s.Hostname = cmp.Or(s.Hostname, config.Text(machine))
	defaultClusterListener(s.Listen, ":"+port)
	return nil
}

func canonicalServiceName(name string) (string, error) {
	if name == "" {
		return "", nil
	}

	canonical, err := storage.CanonicalDomain(name)
	if err != nil {
		return "", config.Usagef("--service-name: %w", err)
	}
	return canonical, nil
}

// withStartSettings gives start's variables to the other commands that create or convert a data directory.
func withStartSettings(root *cobra.Command) {
	for _, name := range []string{"setup", "cluster join", "restore", "encryption enable"} {
		wrapCommand(root, name, func(run runFunc) runFunc {
			return func(cmd *cobra.Command, args []string) error {
				if err := startup.FillSettings(cmd.Flags()); err != nil {
					return err
				}
				return run(cmd, args)
			}
		})
	}
}
