// Package browser drives Chromium through the pages of a node.
package browser
