package accountcmd

import (
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/internal/feature/invitation"
	invitationpart "trivet/internal/feature/invitation/part"
)

func (c accountCommands) inviteCommand() *cobra.Command {
	return cli.DeclaredWithCheck(c.Invocation, invitationpart.Invite,
		func(w io.Writer, m invitation.Made) { printInvitation(w, &m) },
		func(m invitation.Made) error { return invitationProblem(&m) })
}

func printInvitation(w io.Writer, m *invitation.Made) {
	if m == nil || m.Link == "" {
		return
	}

	fmt.Fprintf(w, "link (shown only now): %s\n", m.Link)
	fmt.Fprintf(w, "It works once, until %s.\n", m.Expires.Local().Format("2006-01-02 15:04 MST"))
	if m.To != "" {
		fmt.Fprintf(w, "A mail with it is queued for %s.\n", m.To)
	}
}

func invitationProblem(m *invitation.Made) error {
	if m == nil || m.Problem == "" {
		return nil
	}
	return errors.New(m.Problem)
}
