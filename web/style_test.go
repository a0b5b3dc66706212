package web

import (
	"regexp"
	"testing"
)

// Style sheets take their colours from the tokens, and their sides from the writing direction.
func TestStyleSheets(t *testing.T) {
	tokens := regexp.MustCompile(`(?s)\n:root \{.*?\n\}`)
	rules := map[string]*regexp.Regexp{
		"use a token": regexp.MustCompile(
			`:[^{};]*(#[0-9a-fA-F]{3,8}\b|\b(rgba?|hsla?|oklch)\([^v)]*\))[^{};]*[;}]`),
		"use a logical property": regexp.MustCompile(
			`[ {](margin-|padding-|border-)?(left|right):|(text-align|float): *(left|right)`),
	}

	for name, sheet := range sources(t, ".css") {
		if name == "assets/style.css" {
			sheet = tokens.ReplaceAllString(sheet, "")
		}
		for advice, rule := range rules {
			for _, found := range rule.FindAllString(sheet, -1) {
				t.Errorf("%s: %q: %s", name, found, advice)
			}
		}
	}
}
