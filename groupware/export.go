package groupware

import (
	"bufio"
	"bytes"
	"context"
	"io"

	"trivet/format/calendar"
	"trivet/storage/collection"
)

// Export writes a collection as one iCalendar or vCard file.
func (u *User) Export(ctx context.Context, id int64, w io.Writer) error {
	c, err := u.Collection(ctx, id)
	if err != nil {
		return err
	}
	return u.service.export(ctx, c, w)
}

func (s *Service) export(ctx context.Context, c Collection, to io.Writer) error {
	w, end := bufio.NewWriter(to), "" // w keeps its first error
	if c.Kind != collection.Cards {
		head := calendar.New()
		head.SetText("X-WR-CALNAME", c.Name())
		end = "END:VCALENDAR\r\n"
		w.Write(bytes.TrimSuffix(head.Bytes(), []byte(end)))
	}
	var joined calendar.Joiner
	for o, err := range s.objects(ctx, c, Query{Data: true}) {
		if err != nil {
			return err
		}
		if c.Kind == collection.Cards {
			w.Write(bytes.TrimSpace(o.Data))
			w.WriteString("\r\n")
			continue
		}
		w.Write(joined.Add(Parsed(o)))
	}
	w.WriteString(end)
	return w.Flush()
}
