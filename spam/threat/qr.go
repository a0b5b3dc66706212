package threat

import (
	"bytes"
	"image"
	"image/color"
	_ "image/gif" // the formats that mail clients show
	_ "image/jpeg"
	_ "image/png"
	"io"

	"github.com/makiuchi-d/gozxing"
	"github.com/makiuchi-d/gozxing/qrcode"

	"trivet/storage/message"
)

// Limits of decoding QR codes. They exclude typical photographs.
const (
	maxCodeImages = 3         // per message
	maxCodeBytes  = 100 << 10 // per image, as encoded
	maxCodePixels = 1 << 20
	// maxCodeSide limits the image passed to the decoder, whose time on striped images grows with
	// the width and the square of the height.
	maxCodeSide = 640
	// maxCodeMarks limits the finder patterns in an image, because the decoder tries every triple.
	maxCodeMarks = 40
	// maxCodeScans bounds the scans of a progressive JPEG, each of which visits all pixels.
	maxCodeScans = 32
)

// codes adds the links in the QR codes of a message's first small images.
//
// It is for messages without another link. An image takes milliseconds, and a hostile one tens of
// milliseconds (BenchmarkStripes).
func (c *collector) codes(root *message.Part, raw io.ReaderAt) {
	left := maxCodeImages
	root.Walk(func(p *message.Part) bool {
		if p.Type != "image" || p.BodySize > maxCodeBytes || left == 0 {
			return left > 0
		}
		left--
		body, err := message.DecodeBody(p, io.NewSectionReader(raw, p.BodyOffset, p.BodySize))
		if err != nil {
			return true
		}
		if file, err := io.ReadAll(body); err == nil {
			c.add(readCode(file), "")
		}
		return true
	})
	for i := range c.links {
		c.links[i].QR = true
	}
}

// readCode returns the text of the QR code in an image file, or "".
func readCode(file []byte) string {
	// The decoder was not written for hostile input, and a panic is the only way to abort it.
	defer func() { _ = recover() }()
	size, _, err := image.DecodeConfig(bytes.NewReader(file))
	if err != nil || int64(size.Width)*int64(size.Height) > maxCodePixels ||
		bytes.Count(file, []byte{0xff, 0xda}) > maxCodeScans {
		return ""
	}
	picture, _, err := image.Decode(bytes.NewReader(file))
	if err != nil {
		return ""
	}
	bitmap, err := gozxing.NewBinaryBitmapFromImage(reduce(picture))
	if err != nil {
		return ""
	}
	marks := 0
	var found gozxing.ResultPointCallback = func(gozxing.ResultPoint) {
		if marks++; marks > maxCodeMarks {
			panic("too many corner marks")
		}
	}
	code, err := qrcode.NewQRCodeReader().Decode(bitmap, map[gozxing.DecodeHintType]any{
		gozxing.DecodeHintType_NEED_RESULT_POINT_CALLBACK: found,
	})
	if err != nil {
		return ""
	}
	return code.GetText()
}

// reduced downsamples an image by taking every step-th row and column.
type reduced struct {
	image.Image
	step int
}

func reduce(picture image.Image) reduced {
	size := picture.Bounds().Size()
	return reduced{picture, (max(size.X, size.Y)-1)/maxCodeSide + 1}
}

func (r reduced) Bounds() image.Rectangle {
	return image.Rectangle{Max: r.Image.Bounds().Size().Div(r.step)}
}

func (r reduced) At(x, y int) color.Color {
	origin := r.Image.Bounds().Min
	return r.Image.At(origin.X+x*r.step, origin.Y+y*r.step)
}
