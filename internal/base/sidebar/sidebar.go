// Package sidebar describes the side bars that sections of the web interface add to its frame.
package sidebar

// Link leads to a page.
type Link struct {
	Path   string
	Label  string // a key of the catalogue
	Icon   string
	First  bool   // listed before the other settings under its heading
	PartOf string // the path of the page of settings that includes this one, if any
}

// Group is a part of a side bar.
type Group struct {
	Label string // a key of the catalogue, or a name
	Items []Link
}

// Heading names an entry in the side bar of a user's settings. Its pages are tabs.
type Heading int

// The headings, in their order.
const (
	Account Heading = iota
	Device
	Mail
	Incoming
	Folders
	Import
	Groupware
	Advanced // not needed for mail alone
)
