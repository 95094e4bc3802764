package xlsx

import (
	"archive/zip"
	"encoding/xml"
	"errors"
	"io"
	"os"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf16"
)

// This file writes the sanitised copy of the workbook that the library reads. The copy has a single sheet,
// and its parts have the standard names.
//
// The library silently misreads three things. It drops a cell whose style is not a plain number, does not
// decode the escapes in a cell of type str, and drops a character that is escaped as a surrogate pair. If
// validation finds any of these, the parts are rewritten in a form that the library reads correctly.

const (
	copiedSheet = "Sheet"

	schemas    = "http://schemas.openxmlformats.org/"
	linkTypes  = schemas + "officeDocument/2006/relationships"
	linksStart = `<Relationships xmlns="` + schemas + `package/2006/relationships">`
)

// frame holds the archive files that are identical in every validated copy of a workbook. It maps each file's
// name to its content.
var frame = map[string]string{
	"[Content_Types].xml":        `<Types xmlns="` + schemas + `package/2006/content-types"/>`,
	"_rels/.rels":                linksStart + `<Relationship Id="rId1" Type="` + linkTypes + `/officeDocument" Target="xl/workbook.xml"/></Relationships>`,
	"xl/_rels/workbook.xml.rels": linksStart + `<Relationship Id="rId1" Type="` + linkTypes + `/worksheet" Target="worksheets/sheet1.xml"/></Relationships>`,
	"xl/workbook.xml": `<workbook xmlns="` + schemas + `spreadsheetml/2006/main" xmlns:r="` + linkTypes + `">` +
		`<sheets><sheet name="` + copiedSheet + `" sheetId="1" r:id="rId1"/></sheets></workbook>`,
}

// copyChecked validates the selected parts and writes the copy to a new file at path.
func (s *selection) copyChecked(path string, found *findings) error {
	if err := checkSmallPart(s.styles); err != nil {
		return err
	}
	if err := checkSheet(s.sheet, s.sharedStrings, found); err != nil {
		return err
	}
	file, err := os.Create(path)
	if err != nil {
		return err
	}
	add := copyPart
	if found.needsRewrite {
		add = rewritePart
	}
	z := zip.NewWriter(file)
	return errors.Join(
		writeFrame(z),
		copyPart(z, "xl/styles.xml", s.styles),
		add(z, "xl/sharedStrings.xml", s.sharedStrings),
		add(z, "xl/worksheets/sheet1.xml", s.sheet),
		z.Close(),
		file.Close(),
	)
}

func writeFrame(z *zip.Writer) error {
	for name, text := range frame {
		w, err := z.Create(name)
		if err != nil {
			return err
		}
		if _, err := io.WriteString(w, text); err != nil {
			return err
		}
	}
	return nil
}

// copyPart adds part to z under the given name, without recompressing it. It does nothing if part is nil.
func copyPart(z *zip.Writer, name string, part *zip.File) error {
	if part == nil {
		return nil
	}
	renamed := *part
	renamed.Name = name
	return z.Copy(&renamed)
}

// rewritePart adds a sheet or the shared strings to z, rewriting the constructs that the library misreads. It
// does nothing if part is nil.
func rewritePart(z *zip.Writer, name string, part *zip.File) error {
	if part == nil {
		return nil
	}
	w, err := z.Create(name)
	if err != nil {
		return err
	}
	r := rewriter{out: xml.NewEncoder(w)}
	if err := walkPart(part, rowDepth, r.visit); err != nil {
		return err
	}
	return r.out.Close()
}

type rewriter struct {
	out *xml.Encoder
	// inline is true if the current cell has type str and is being converted to an inline string.
	inline bool
}

var (
	inlineString = xml.StartElement{Name: xml.Name{Local: "is"}}
	inlineText   = xml.StartElement{Name: xml.Name{Local: "t"}}
)

func (r *rewriter) visit(token xml.Token, depth int) error {
	switch t := token.(type) {
	case xml.StartElement:
		if t.Name.Local == "c" {
			r.inline = attribute(&t, "t") == "str"
		}
		if r.inline && t.Name.Local == "v" {
			return errors.Join(r.out.EncodeToken(inlineString), r.out.EncodeToken(inlineText))
		}
		return r.out.EncodeToken(xml.StartElement{Name: shortName(t.Name, depth), Attr: plainAttributes(t.Attr)})
	case xml.EndElement:
		if r.inline && t.Name.Local == "v" {
			return errors.Join(r.out.EncodeToken(inlineText.End()), r.out.EncodeToken(inlineString.End()))
		}
		return r.out.EncodeToken(xml.EndElement{Name: shortName(t.Name, depth)})
	case xml.CharData:
		return r.out.EncodeToken(xml.CharData(escapedPair.ReplaceAllFunc(t, joinPair)))
	}
	return nil
}

// shortName removes the namespace from all elements except the root, because the encoder would repeat it on
// every element.
func shortName(name xml.Name, depth int) xml.Name {
	if depth > 1 {
		name.Space = ""
	}
	return name
}

// plainAttributes keeps only the attributes for the cell reference, style and type.
func plainAttributes(all []xml.Attr) (kept []xml.Attr) {
	for _, a := range all {
		name := a.Name.Local
		a.Value = strings.TrimSpace(a.Value)
		if name == "t" && a.Value == "str" {
			a.Value = "inlineStr"
		}
		if a.Name.Space == "" && a.Value != "" && (name == "r" || name == "s" || name == "t") {
			kept = append(kept, a)
		}
	}
	return kept
}

// escapedPair matches a character above U+FFFF, such as an emoji, that is escaped as a surrogate pair. Some
// .NET writers do this.
var escapedPair = regexp.MustCompile(`_x[dD][89abAB][[:xdigit:]]{2}__x[dD][c-fC-F][[:xdigit:]]{2}_`)

func joinPair(pair []byte) []byte {
	high, _ := strconv.ParseUint(string(pair[2:6]), 16, 16) // escapedPair has validated the digits
	low, _ := strconv.ParseUint(string(pair[9:13]), 16, 16)
	return []byte(string(utf16.DecodeRune(rune(high), rune(low))))
}
