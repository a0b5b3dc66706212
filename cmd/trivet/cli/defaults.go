package cli

import "github.com/spf13/cobra"

// HideDefaults removes the defaults of flags from the help, where leaving a flag out does not mean
// that value.
func HideDefaults(cmd *cobra.Command, flags ...string) {
	for _, name := range flags {
		flag := cmd.Flag(name)

		// pflag prints every default but the zero value of its type.
		switch flag.Value.Type() {
		case "string", "bool":
			flag.DefValue = ""
		default:
			flag.DefValue = "0"
		}
	}
}

// ExplainInitialDefaults says in the help that a command's defaults do not replace earlier choices.
func ExplainInitialDefaults(cmd *cobra.Command) {
	cmd.Long = cmd.Short + ".\n\nThe defaults apply the first time. After that, a setting that you leave out stays as it is."
}
