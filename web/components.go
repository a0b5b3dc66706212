package web

import (
	"io/fs"
	"net/http"
	"regexp"
)

var iconName = regexp.MustCompile(` id="([^"]+)"`)

// showComponents is the page of the manual that shows every component. Few open it, so it is
// parsed when somebody does.
func (s *Shell) showComponents(manual fs.FS) Handler {
	return func(w http.ResponseWriter, r *http.Request, v *Visit) error {
		page, err := s.Page(manual, "components.html")
		if err != nil {
			return err
		}
		sheet, err := ownAssets.ReadFile("assets/icons.svg")
		if err != nil {
			return err
		}
		var icons []string
		for _, found := range iconName.FindAllSubmatch(sheet, -1) {
			icons = append(icons, string(found[1]))
		}
		return s.Render(w, r, v, View{Title: "Components", Page: page, Data: icons, Narrow: true})
	}
}
