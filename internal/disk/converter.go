package disk

// A Converter is a Store whose directory may have an earlier format.
type Converter interface {
	// ConversionProgress reports whether the directory still has to be converted, and how much of
	// that is done. It may be called concurrently with any method.
	ConversionProgress() (percent int, isDue bool)
	// Convert converts the directory if that is due. Otherwise Load does. After an error, a crash or
	// InterruptLoad, the next start resumes the conversion.
	Convert() error
}
