package web

// Banner is a warning above every page.
type Banner struct {
	Text, Advice Phrase
	// Button, if set, labels a button that posts to the path Action.
	Button Phrase
	Action string
}

// SetBanners sets the function that chooses a visitor's banners. It must not block.
func (s *Shell) SetBanners(choose func(*Visit) []Banner) { s.banners.Store(&choose) }

// Banners returns the banners to show to the visitor.
func (v *Visit) Banners() []Banner {
	if v.banners == nil {
		return nil
	}
	return (*v.banners)(v)
}
