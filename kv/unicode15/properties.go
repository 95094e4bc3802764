package unicode15

import "slices"

// WhiteSpace returns the code points that have the property White_Space.
func WhiteSpace() Set { return slices.Clone(whiteSpace) }

// Lowercase returns the code points that have the property Lowercase.
func Lowercase() Set { return classLl.Union(otherLowercase) }

// Uppercase returns the code points that have the property Uppercase.
func Uppercase() Set { return classLu.Union(otherUppercase) }

// Alphabetic returns the code points that have the property Alphabetic.
func Alphabetic() Set {
	return classL.Union(classNl).Union(otherAlphabetic).Union(otherLowercase).Union(otherUppercase)
}

// GraphemeExtend returns the code points that have the property Grapheme_Extend.
func GraphemeExtend() Set { return classMn.Union(classMe).Union(otherGraphemeExtend) }

// WithOtherCase returns the code points for which HasOtherCase is true.
func WithOtherCase() Set { return slices.Clone(withOtherCase) }
