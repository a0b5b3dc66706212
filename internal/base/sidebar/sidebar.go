// Package sidebar describes the side bars that sections of the web interface add to its frame.
package sidebar

// Link leads to a page.
type Link struct {
	Path  string
	Label string // a key of the catalogue
	Icon  string
	First bool // listed before the other settings under its heading
}

// Group is a part of a side bar.
type Group struct {
	Label  string // a key of the catalogue, or a name
	Items  []Link
	Folded bool // the items appear after a click, unless one is the current page
}

// Heading names a group in the side bar of a user's settings.
type Heading int

// The headings, in their order.
const (
	Account Heading = iota
	Device
	Mail
	Groupware
	Advanced // not needed for mail alone
)
