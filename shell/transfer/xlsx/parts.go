package xlsx

import (
	"archive/zip"
	"errors"
	"fmt"
	"io"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

// A workbook is a ZIP archive of XML files, which are called parts. Part names are not fixed: each part lists
// the parts that it refers to, and the archive's root relationships point to the workbook part.

// Limits on the archive, documented in docs/reference/limits.md.
const (
	// maxDirectory is the maximum size of the archive's file list, which is held in memory.
	maxDirectory = 4 << 20
	// maxPart is the maximum uncompressed size of a sheet or of the shared strings.
	maxPart = 4 << 30
	// maxRatio is the maximum compression ratio of a large part, as a defence against ZIP bombs. Real sheets
	// reach 10 to 50, and a run of one repeated byte reaches 1,000.
	maxRatio = 200
)

var errNoWorkbook = errors.New(
	"the file is a ZIP archive but not an .xlsx workbook; unpack it, or save the sheet as .xlsx or CSV")

// archive maps lower-case part names to the parts of a workbook.
type archive map[string]*zip.File

// selection holds the parts needed to read one sheet. styles and sharedStrings may be nil.
type selection struct {
	sheet, styles, sharedStrings *zip.File
	from1904                     bool // dates count from 1904, as on old Macs
	// neverComputed is true if the workbook asks to be computed when it is opened. A library that cannot evaluate
	// formulas does that, and may save 0 in place of each result.
	neverComputed bool
	name          string
	isDefault     bool // this is the first visible sheet
}

// selectSheet finds the parts of the named sheet, or of the first visible sheet if name is empty.
func selectSheet(file *io.SectionReader, name string, found *transfer.Findings) (*selection, error) {
	a, err := openArchive(file)
	if err != nil {
		return nil, err
	}
	links, err := a.linksOf("")
	if err != nil {
		return nil, err
	}
	book := targetOf(links, "officeDocument", "xl/workbook.xml")
	if path.Ext(book) == ".bin" {
		return nil, errors.New("the file is a binary workbook (.xlsb); save the sheet as .xlsx or CSV")
	}
	var workbook struct {
		Properties struct {
			From1904 bool `xml:"date1904,attr"`
		} `xml:"workbookPr"`
		Calculation struct {
			OnLoad bool `xml:"fullCalcOnLoad,attr"`
		} `xml:"calcPr"`
		Sheets []listedSheet `xml:"sheets>sheet"`
	}
	if err := decodePart(a[book], &workbook); err != nil {
		return nil, err
	}
	if links, err = a.linksOf(book); err != nil {
		return nil, err
	}
	if len(workbook.Sheets) == 0 || len(links) == 0 {
		return nil, errNoWorkbook
	}
	s := &selection{
		styles:        a[targetOf(links, "styles", "xl/styles.xml")],
		sharedStrings: a[targetOf(links, "sharedStrings", "xl/sharedstrings.xml")],
		from1904:      workbook.Properties.From1904,
		neverComputed: workbook.Calculation.OnLoad,
	}
	return s, s.chooseSheet(a, workbook.Sheets, links, name, found)
}

// link is a relationship from one part to another.
type link struct {
	ID     string `xml:"Id,attr"`
	Type   string `xml:"Type,attr"`
	Target string `xml:"Target,attr"`
}

// linksOf returns the relationships of the named file in the workbook's ZIP archive. If the name is empty, it
// returns the relationships of the archive itself. In each returned link, Type is reduced to its last path
// element, and Target is a key of the archive map.
func (a archive) linksOf(part string) ([]link, error) {
	dir, name := path.Split(part)
	var list struct {
		Links []link `xml:"Relationship"`
	}
	if err := decodePart(a[dir+"_rels/"+name+".rels"], &list); err != nil {
		return nil, err
	}
	for i, l := range list.Links {
		list.Links[i] = link{ID: l.ID, Type: path.Base(l.Type), Target: partKey(dir, l.Target)}
	}
	return list.Links, nil
}

// partKey converts a part name, either absolute or relative to dir, to a key of the archive map.
func partKey(dir, name string) string {
	if plain, err := url.PathUnescape(name); err == nil {
		name = plain
	}
	name = strings.ToLower(strings.ReplaceAll(name, `\`, "/"))
	if path.IsAbs(name) {
		dir = ""
	}
	return path.Join("/", dir, name)[1:]
}

// targetOf returns the target of the first link of the given kind. If there is none, it returns the usual part
// name given by the caller, because some writers omit the link and rely on that name.
func targetOf(links []link, kind, usual string) string {
	for _, l := range links {
		if l.Type == kind {
			return l.Target
		}
	}
	return usual
}

func openArchive(file *io.SectionReader) (archive, error) {
	limited := &limitedReaderAt{file: file, left: maxDirectory}
	z, err := zip.NewReader(limited, file.Size())
	switch {
	case errors.Is(err, errDirectorySize):
		return nil, err
	case err != nil && !errors.Is(err, zip.ErrInsecurePath): // safe, because the names are never used as file paths
		return nil, errors.New("the ZIP archive or workbook is corrupt or was cut off")
	}
	limited.left = -1
	parts := archive{}
	for _, f := range z.File {
		parts[partKey("", f.Name)] = f
	}
	return parts, nil
}

var errDirectorySize = fmt.Errorf("the list of the files in the ZIP archive is larger than the limit of %d MiB", maxDirectory>>20)

// limitedReaderAt is an io.ReaderAt that fails once a given total number of bytes has been read.
type limitedReaderAt struct {
	file io.ReaderAt
	left int // bytes remaining; negative means no limit
}

func (r *limitedReaderAt) ReadAt(p []byte, offset int64) (int, error) {
	if r.left >= 0 {
		if len(p) > r.left {
			return 0, errDirectorySize
		}
		r.left -= len(p)
	}
	return r.file.ReadAt(p, offset)
}

type listedSheet struct {
	Name     string `xml:"name,attr"`
	State    string `xml:"state,attr"`
	Relation string `xml:"id,attr"`
}

// chooseSheet selects the named sheet, or the first visible sheet if name is empty.
func (s *selection) chooseSheet(a archive, sheets []listedSheet, links []link, name string,
	found *transfer.Findings,
) error {
	parts := map[string]string{}
	for _, l := range links {
		if l.Type == "worksheet" {
			parts[l.ID] = l.Target
		}
	}
	sheets = slices.DeleteFunc(sheets, func(s listedSheet) bool { return parts[s.Relation] == "" }) // drop chart sheets
	first := slices.IndexFunc(sheets, func(s listedSheet) bool { return s.State == "" || s.State == "visible" })
	i := first
	if name != "" {
		i = slices.IndexFunc(sheets, func(s listedSheet) bool { return strings.EqualFold(s.Name, name) })
	}
	switch {
	case i < 0:
		return fmt.Errorf("the workbook has no visible sheet %q; --sheet takes one of %s", name, sheetNames(sheets))
	case a[parts[sheets[i].Relation]] == nil:
		return corrupt("the sheet " + sheets[i].Name + " is missing")
	case name == "" && len(sheets) > 1:
		found.AddAt("", warn.SheetsNotImported.Newf("only the sheet %q is imported; --sheet takes one of %s",
			sheets[i].Name, sheetNames(sheets)))
	}
	s.name, s.isDefault = sheets[i].Name, i == first
	s.sheet = a[parts[sheets[i].Relation]]
	return nil
}

func sheetNames(sheets []listedSheet) string {
	const shown = 20
	var names []string
	for _, s := range sheets[:min(len(sheets), shown)] {
		names = append(names, fmt.Sprintf("%.40q", s.Name))
	}
	return strings.Join(names, ", ")
}
