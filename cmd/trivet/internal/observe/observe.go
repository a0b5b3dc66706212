// Package observe lets the generator of the manual see where each command is declared.
package observe

import "github.com/spf13/cobra"

// Command gets each new command. Only that generator, which is a test, replaces it.
var Command = func(*cobra.Command) {}
