package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"trivet/cmd/trivet/cli"
	"trivet/format/textfile"
	"trivet/node/certs"
	"trivet/node/clock"
	"trivet/node/control"
)

func (c certificateCommands) certificateACMECommand() *cobra.Command {
	cmd := cli.Command("acme", "Show or change the ACME settings", 0, 0, nil)
	flags := cmd.Flags()
	agree := flags.Bool("agree", false, "agree to the authority's terms of service: "+
		"from then on certificates are ordered and renewed")
	off := flags.Bool("off", false, "stop ordering and renewing certificates")
	directory := flags.String("directory", certs.LetsEncrypt,
		"URL of the authority's ACME directory")
	email := flags.String("email", "",
		"contact address for the authority; empty: postmaster of the first domain")
	challenge := flags.String("challenge", certs.ChallengeAuto,
		"challenge type: "+strings.Join(certs.Challenges[:], ", "))
	names := flags.StringSlice("name", nil,
		"another name to get a certificate for, or a wildcard such as *.example.org; may be repeated")
	profile := flags.String("profile", "",
		"the authority's certificate profile, such as shortlived; "+
			"empty: its default")
	root := flags.String("root", "",
		"PEM file of root certificates for the directory; empty: the system's")
	cli.ExplainInitialDefaults(cmd)

	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		var change certs.ACMEChange
		var err error
		if change.Agreed, err = agreement(*agree, *off); err != nil {
			return cli.UsageOf(cmd, err)
		}

		if flags.Changed("directory") {
			change.Directory = directory
		}
		if flags.Changed("email") {
			change.Email = email
		}
		if flags.Changed("challenge") {
			change.Challenge = challenge
		}
		if flags.Changed("name") {
			change.Names = names
		}
		if flags.Changed("profile") {
			change.Profile = profile
		}
		if flags.Changed("root") {
			if change.Roots, err = readRoots(*root); err != nil {
				return cli.UsageOf(cmd, err)
			}
		}

		if err := change.Check(); err != nil {
			return cli.UsageOf(cmd, err)
		}
		return cli.Call(c.Invocation, cmd, "certificate.acme", change, acmeText)
	}
	return cmd
}

// agreement returns true for --agree, false for --off, and nil for neither, which leaves the setting
// unchanged.
func agreement(agree, off bool) (*bool, error) {
	switch {
	case agree && off:
		return nil, errors.New("--agree and --off cannot be combined")
	case agree || off:
		return &agree, nil
	}
	return nil, nil
}

// readRoots returns the content of the --root file. An empty path gives an empty text, which removes
// the configured roots.
func readRoots(path string) (*string, error) {
	if path == "" {
		return &path, nil
	}

	data, err := textfile.ReadFile(path)
	if err == nil && len(data) == 0 { // an empty value would remove the configured roots
		err = fmt.Errorf("--root: %s is empty; give a file of PEM certificates", path)
	}

	roots := string(data)
	return &roots, err
}

func acmeText(w io.Writer, s certs.ACMESettings) {
	agreed := "yes"
	if !s.Agreed {
		agreed = "no: nothing is ordered; --agree to the authority's terms"
	}

	fmt.Fprintf(w, "agreed\t%s\ndirectory\t%s\nemail\t%s\nchallenge\t%s\n", agreed, s.Directory,
		s.Email, s.Challenge)
	if len(s.Names) > 0 {
		fmt.Fprintf(w, "names\t%s\n", strings.Join(s.Names, ", "))
	}
	if s.Profile != "" {
		fmt.Fprintf(w, "profile\t%s\n", s.Profile)
	}
	if s.Roots != "" {
		fmt.Fprint(w, "roots\tcustom\n")
	}
}

func (c certificateCommands) certificateObtainCommand() *cobra.Command {
	cmd := cli.Command("obtain [NAME...]",
		"Order certificates now, by default for all names that resolve to this server", 0,
		cli.Unlimited, nil)
	force := cmd.Flags().Bool("force", false, "renew even if it is not due")

	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		for i, name := range args {
			in, err := certificateName(name)
			if err != nil {
				return err
			}
			args[i] = in.Name
		}

		ctx, cancel := context.WithCancel(cmd.Context())
		defer cancel()

		go c.showWaiting(ctx)
		results := []certs.Obtained{}
		if err := control.NewClient(c.Dir).Do(ctx, "certificate.obtain",
			certs.ObtainRequest{Names: args, Force: *force}, &results); err != nil {
			return err
		}
		if err := c.Print(results, func(w io.Writer) { obtainedText(w, results) }); err != nil {
			return err
		}
		if slices.ContainsFunc(results, func(o certs.Obtained) bool { return o.Problem != "" }) {
			return errors.New("some certificates could not be obtained; see above")
		}
		return nil
	}
	return cmd
}

func obtainedText(w io.Writer, results []certs.Obtained) {
	for _, o := range results {
		switch {
		case o.Problem != "":
			fmt.Fprintf(w, "%s\tno: %s\n", o.Name, o.Problem)
		case o.Warning != "":
			fmt.Fprintf(w, "%s\tuntil %s, but %s\n", o.Name, o.NotAfter.Format(time.DateOnly), o.Warning)
		default:
			fmt.Fprintf(w, "%s\tuntil %s\n", o.Name, o.NotAfter.Format(time.DateOnly))
		}
	}
}

// showWaiting prints each DNS challenge record that the operator must publish, once, until ctx
// ends.
func (c certificateCommands) showWaiting(ctx context.Context) {
	shown := map[certs.ChallengeRecord]bool{}
	for clock.Sleep(ctx, time.Second/2) {
		var waiting []certs.ChallengeRecord
		if c.Ask(ctx, "certificate.waiting", control.Nothing{}, &waiting) != nil {
			continue // the order itself reports the error
		}

		for _, r := range waiting {
			if !shown[r] {
				shown[r] = true
				fmt.Fprintf(c.Err, "publish this record; the order continues once it is in the DNS:\n"+
					"\n  %s\t60\tIN\tTXT\t%q\n\n", r.Name, r.Value)
			}
		}
	}
}
