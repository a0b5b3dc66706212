package web

import (
	"io/fs"
	"net/http"
	"regexp"
)

var iconName = regexp.MustCompile(` id="([^"]+)"`)

// showComponents is the page of the manual that shows every component.
func (s *Shell) showComponents(manual fs.FS) Handler {
	page := s.LazyPage(manual, "components.html")
	return func(w http.ResponseWriter, r *http.Request, v *Visit) error {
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
