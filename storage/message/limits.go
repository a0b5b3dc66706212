package message

// Limits of a scan. Exceeding one is not an error: the excess is left out of the summaries, and the
// message's bytes are still served in full.
const (
	// MaxParts bounds the parts of a message, multiparts and enclosed messages included. The last one permitted is
	// opaque and extends to the end of the message.
	MaxParts = 10_000
	// MaxDepth bounds the nesting of parts; the message itself has depth 1. A multipart or message at this depth is a
	// leaf.
	MaxDepth = 100
	// MaxHeader bounds the bytes parsed of one part's header. Fields that start beyond it are
	// ignored.
	MaxHeader = 512 << 10
	// MaxField bounds the bytes kept of one header field's value.
	MaxField = 128 << 10
	// MaxRetained bounds what one scan keeps of all headers together, in bytes of text plus [addressCost] an address
	// and [paramCost] a parameter. Headers of parts beyond it count as empty.
	MaxRetained = 2 << 20
	// MaxAddresses bounds the addresses of one envelope list, group marks included.
	MaxAddresses = 4096
	// MaxParams bounds the parameters of one Content-Type or Content-Disposition.
	MaxParams = 128
	// MaxLanguages bounds the tags of one Content-Language.
	MaxLanguages = 32
	// MaxBoundary bounds a multipart boundary in bytes (RFC 2046 permits 70). A longer one is compared by its first
	// MaxBoundary bytes.
	MaxBoundary = 256
	// PreviewRunes bounds the preview in code points (RFC 8970, 3.1).
	PreviewRunes = 200
	// PreviewSource bounds the bytes of a text part from which the preview is made.
	PreviewSource = 16 << 10
	// previewSourceHTML replaces PreviewSource for HTML, whose text may follow long style sheets.
	previewSourceHTML = 128 << 10
	// MaxHTMLToken bounds one tag or one run of text inside HTML, in bytes; text extraction ends at a larger one.
	MaxHTMLToken = 1 << 20
	// MaxDocument bounds the decoded size in bytes of a document whose text is extracted. A larger
	// one yields no text, because a zip file's directory is at its end.
	MaxDocument = 16 << 20
	// MaxDocumentXML bounds the bytes of XML decompressed from all documents of one message. The
	// rest is ignored.
	MaxDocumentXML = 8 << 20
	// MaxDocumentText bounds the text kept of one document, in bytes.
	MaxDocumentText = 1 << 20
	// MaxDocumentEntries bounds the files inside a document. One with more has no text.
	MaxDocumentEntries = 10_000

	addressCost = 80
	paramCost   = 32
)
