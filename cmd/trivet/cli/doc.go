// Package cli holds the code that all commands share: streams and common flags, argument parsing,
// text and JSON output, passwords, progress bars and exit statuses. It declares no commands.
package cli
