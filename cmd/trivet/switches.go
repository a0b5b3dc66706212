package main

import (
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
)

// joinSwitches rewrites "--monitor off" as "--monitor=off" for every on/off flag. Without the "=",
// pflag would treat the value of such a flag as a positional argument.
func joinSwitches(cmd *cobra.Command, args []string) []string {
	var out []string
	for i := 0; i < len(args); i++ {
		arg := args[i]
		if arg == "--" {
			return append(out, args[i:]...)
		}

		name, value, given := strings.Cut(strings.TrimPrefix(arg, "--"), "=")
		if !strings.HasPrefix(arg, "--") {
			named := func(c *cobra.Command) bool { return c.Name() == arg || c.HasAlias(arg) }
			if below := slices.IndexFunc(cmd.Commands(), named); below >= 0 {
				cmd = cmd.Commands()[below]
			}
			out = append(out, arg)
			continue
		}

		flag := cmd.Flag(name)
		next := i+1 < len(args)
		switch {
		case flag == nil:
		case flag.NoOptDefVal == "": // the next argument is always the flag's value
			if !given && next {
				i++
				out = append(out, arg)
				arg = args[i]
			}
		case given || next && isOnOff(args[i+1]):
			if !given {
				i++
				value = args[i]
			}
			if flag.Value.Type() == "bool" && isOnOff(value) {
				value = strconv.FormatBool(value == "on")
			}
			arg = "--" + name + "=" + value
		}

		out = append(out, arg)
	}
	return out
}

func isOnOff(value string) bool { return value == "on" || value == "off" }
