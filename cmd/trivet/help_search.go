package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"trivet/docs"
	"trivet/internal/web/manual"
)

// maxSections limits the sections of the manual that 'trivet help WORD' lists.
const maxSections = 5

// searchUnknownTopics makes 'trivet help WORD' search the commands and the manual for a word that is no command.
func searchUnknownTopics(root *cobra.Command) {
	root.InitDefaultHelpCmd()
	help, _, _ := root.Find([]string{"help"}) // it was just added

	show := help.Run
	help.RunE = func(cmd *cobra.Command, args []string) error {
		group, words, err := root.Find(args)
		if err != nil || len(words) == 0 {
			show(cmd, args)
			return nil
		}

		question := strings.Join(args, " ") // "encryption at rest" is not about "at rest"
		if isGroup(group) {
			return printMentions(group, strings.Join(words, " "), question)
		}

		show(cmd, args) // the words may be its arguments, or a question such as "backup MX"
		return printSections(cmd.OutOrStdout(), question)
	}
}

// printMentions searches the commands of group for topic, and the manual for the whole question.
func printMentions(group *cobra.Command, topic, question string) error {
	w := tabwriter.NewWriter(group.OutOrStdout(), 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%q is not a command.", topic)
	if found := mentioning(group, strings.Fields(strings.ToLower(topic))); len(found) > 0 {
		fmt.Fprint(w, " These mention it:\n\n")
		for _, cmd := range found {
			fmt.Fprintf(w, "  %s\t%s\n", cmd.CommandPath(), cmd.Short)
		}
	}

	if err := printSections(w, question); err != nil {
		return err
	}

	fmt.Fprintf(w, "\n'%s --help' lists the commands. Each server, also that of 'trivet demo', has the manual at /docs.\n",
		group.CommandPath())
	return w.Flush()
}

// printSections lists the manual's best matches for a question, if there are any.
func printSections(out io.Writer, question string) error {
	sections, err := manual.Read(docs.Manual).Search(question)
	if err != nil {
		return fmt.Errorf("search the manual: %w", err)
	}
	if len(sections) == 0 {
		return nil
	}

	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(w, "\nThe best matches in the manual:\n\n")
	for _, section := range sections[:min(len(sections), maxSections)] {
		title := section.Page
		if section.Title != section.Page {
			title += ": " + section.Title
		}
		fmt.Fprintf(w, "  %s\t%s\n", section.Path, title)
	}
	return w.Flush()
}

// mentioning returns the commands below group whose help has all of these lower-case words.
func mentioning(group *cobra.Command, words []string) (found []*cobra.Command) {
	for _, cmd := range group.Commands() {
		if cmd.Hidden {
			continue
		}

		help := strings.ToLower(strings.Join([]string{cmd.Use, cmd.Short, cmd.Long, flagUsages(cmd.LocalFlags())}, " "))
		if !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(help, word) }) {
			found = append(found, cmd)
		}
		found = append(found, mentioning(cmd, words)...)
	}
	return found
}
