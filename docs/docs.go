// Package docs embeds the user's manual, which the web server shows at /docs.
package docs

import "embed"

// Manual holds the pages for users, by their paths in this directory.
//
//go:embed quickstart.md reference.md troubleshooting.md glossary.md components.html howto/*.md
var Manual embed.FS
