package bucket

// DiscardEmptied is for the external tests of surveys.
var DiscardEmptied = (*Bucket).discardEmptied
