package main

import (
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"
)

// searchUnknownTopics makes 'trivet help WORD' list the commands that mention a word which names none.
func searchUnknownTopics(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // it was just added

	show := help.Run
	help.Run = func(cmd *cobra.Command, args []string) {
		group, words, err := root.Find(args)
		if err != nil || len(words) == 0 || !isGroup(group) {
			show(cmd, args)
			return
		}

		printMentions(group, strings.Join(words, " "))
	}
}

func printMentions(group *cobra.Command, topic string) {
	w := tabwriter.NewWriter(group.OutOrStdout(), 0, 0, 2, ' ', 0)
	defer w.Flush()

	fmt.Fprintf(w, "%q is not a command.", topic)
	if found := mentioning(group, strings.Fields(strings.ToLower(topic))); len(found) > 0 {
		fmt.Fprint(w, " These mention it:\n\n")
		for _, cmd := range found {
			fmt.Fprintf(w, "  %s\t%s\n", cmd.CommandPath(), cmd.Short)
		}
	}
	fmt.Fprintf(w, "\n'%s --help' lists the commands. Each server has a manual with a search at /docs.\n", group.CommandPath())
}

// mentioning returns the commands below group whose help has all of these lower-case words.
func mentioning(group *cobra.Command, words []string) (found []*cobra.Command) {
	for _, cmd := range group.Commands() {
		if cmd.Hidden {
			continue
		}

		help := strings.ToLower(strings.Join([]string{cmd.Use, cmd.Short, cmd.Long, cmd.LocalFlags().FlagUsages()}, " "))
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(help, word) }) {
			found = append(found, cmd)
		}
		found = append(found, mentioning(cmd, words)...)
	}
	return found
}
