package main

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/encryption"
	"trivet/node/cluster"
	"trivet/node/config"
)

const plainJoinHelp = "join without a master key, although the cluster is encrypted"

func (c clusterCommands) joinCommand() *cobra.Command {
	cmd := cli.Command("join TOKEN",
		"Set up an empty data directory as a new node of the token's cluster", 1, 1, nil)
	strict := cmd.Flags().Bool("strict", false,
		"refuse, and leave the token unused, unless all connections are known to work")
	plain := cmd.Flags().Bool("plain", false, plainJoinHelp)
	load := newNodeFlags(cmd, cluster.JoinSettings())
	cli.HideDefaults(cmd, config.KeyListen)
	cmd.Long += `
Without --listen, the new node also offers the services of the inviting node, and listens for
the others on port 7000. Settings that should be equal on all nodes come from that node too.
The command warns if this machine and the nodes cannot connect to each other.`

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		t, err := cluster.ParseToken(args[0])
		if err != nil {
			return err
		}

		s, err := load()
		if err != nil {
			return err
		}
		if s.Listen[config.ListenCluster] == "" {
			return cli.UsageOf(cmd,
				errors.New("a node of a cluster needs a listener cluster=ADDR in --listen"))
		}

		options := cluster.JoinOptions{Given: cmd.Flags().Changed, Strict: *strict, Plain: *plain}
		j, err := cluster.Join(cmd.Context(), c.Dir, t, s, options)
		if err != nil {
			return err
		}
		return c.Print(j, func(w io.Writer) { joinedText(w, j, c.Dir.Flag()) })
	}
	return cmd
}

func joinedText(w io.Writer, j cluster.JoinResult, dataFlag string) {
	fmt.Fprintf(w, "%s is set up as node %s of the cluster\nlisteners: %s\n", j.Data, j.Node, j.Listen)
	for _, warning := range j.Warnings {
		fmt.Fprintf(w, "warning: %s\n", warning)
	}

	fmt.Fprintf(w, "\n%s\n\n", thenStart(dataFlag))
	if j.Occupant != "" {
		fmt.Fprintf(w, "It cannot join until you run this on another node: trivet cluster remove %s\n", j.Occupant)
	} else {
		fmt.Fprintf(w, "It catches up with the others by itself; 'trivet cluster status%s' shows its "+
			"progress.\n", dataFlag)
	}
	fmt.Fprintf(w, "'trivet domain check DOMAIN%s' then lists the DNS records to add.\n", dataFlag)
}

// The default and the maximum lifetime of an invitation.
const (
	defaultInvitation = time.Hour
	maxInvitation     = 7 * 24 * time.Hour
)

func (c clusterCommands) inviteCommand() *cobra.Command {
	cmd := cli.Command("invite",
		"Print the command with which another machine joins this cluster", 0, 0, nil)
	valid := config.Duration(defaultInvitation)
	cmd.Flags().Var(&valid, "valid", "how long the token is valid, at most 168h")
	replica := cmd.Flags().Bool("replica", false, "for a node that serves but never votes")

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if valid == 0 || time.Duration(valid) > maxInvitation {
			return cli.UsageOf(cmd,
				fmt.Errorf("--valid must be more than 0 and at most %v", maxInvitation))
		}

		var made cluster.Invitation
		if err := c.Ask(cmd.Context(), "cluster.invite", cluster.InvitationRequest{
			Valid:   time.Duration(valid),
			Replica: *replica,
		}, &made); err != nil {
			return err
		}

		return c.Print(made, func(w io.Writer) { invitationText(w, made) })
	}
	return cmd
}

func invitationText(w io.Writer, i cluster.Invitation) {
	if i.Listener.Opened {
		listenersText(w, []cluster.Listener{i.Listener})
		fmt.Fprintln(w)
	}

	fmt.Fprintf(w, "Run this on the other machine, once, before %s:\n\n  %s\n",
		i.Expires.Local().Format(time.DateTime), i.Command)
	fmt.Fprintf(w, "\nAdd --hostname with that machine's own name, such as mx2.example.org.\n"+
		"It must be able to connect to %s.\n", i.Address)

	if i.Encrypted {
		fmt.Fprintf(w, "This cluster is encrypted: run 'trivet encryption key FILE' there first, and add --%s FILE.\n",
			encryption.KeyFileSetting)
	}
	if i.ServiceName == "" {
		fmt.Fprintln(w, "Clients depend on one node until 'trivet cluster name HOST' names the service.")
	}
}
