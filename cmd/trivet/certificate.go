package main

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/certs"
	"trivet/node/control"
)

// certificateCommands are the commands for certificates and ACME.
type certificateCommands struct{ *cli.Invocation }

func (c certificateCommands) certificateCommand() *cobra.Command {
	certificate := cli.Group("certificate", "Certificates that clients and other mail servers see")
	certificate.AddCommand(
		c.certificateACMECommand(),
		cli.Command("import CERT KEY", "Import a certificate for all nodes from two PEM files",
			2, 2, c.certificateImport),
		cli.DeclaredAs[control.Nothing](c.Invocation, "certificate.list", "list",
			"List the certificates, and why a name has none", printCertificates),
		c.certificateObtainCommand(),
		cli.Command("remove NAME", "Remove the certificate of a name, with its key", 1, 1,
			c.certificateRemove),
		cli.DeclaredAs[control.Named](c.Invocation, "certificate.show", "show [NAME]",
			"Print the certificate that is served for a name, as PEM", printPEM),
	)
	return certificate
}

func printPEM(w io.Writer, shown certs.Details) { io.WriteString(w, shown.PEM) }

func printCertificates(w io.Writer, list []certs.Entry) {
	for _, l := range list {
		until := "-"
		if !l.NotAfter.IsZero() {
			until = "until " + l.NotAfter.Format(time.DateOnly)
		}
		if l.Replaced {
			until += " (replaced)"
		}
		fmt.Fprintf(w, "%s\t%s\t%s\t%s\n", strings.Join(l.Names, ", "), l.Source,
			until, l.Problem)
	}
}

// certificateName reads the name of a certificate, which may be a wildcard.
func certificateName(text string) (control.Named, error) {
	domain, wildcard := strings.CutPrefix(text, "*.")
	in, err := cli.DomainArgument(domain)
	if wildcard {
		in.Name = "*." + in.Name
	}
	return in, err
}

func (c certificateCommands) certificateRemove(cmd *cobra.Command, args []string) error {
	in, err := certificateName(args[0])
	if err != nil {
		return err
	}
	return c.Remove(cmd, "certificate.remove", in)
}

func (c certificateCommands) certificateImport(cmd *cobra.Command, args []string) error {
	certificate, err := textfile.ReadFile(args[0])
	if err != nil {
		return err
	}

	key, err := textfile.ReadFile(args[1])
	if err != nil {
		return err
	}

	return cli.Call(c.Invocation, cmd, "certificate.import",
		certs.Import{Certificate: string(certificate), Key: string(key)},
		func(w io.Writer, shown certs.Details) {
			fmt.Fprintf(w, "imported the certificate for %s, valid until %s\n", strings.Join(shown.Names, ", "),
				shown.NotAfter.Format(time.DateOnly))
		})
}
