package mime

import "sync"

var systemTypes sync.Once

// The original tries six files before the first lookup, and pravo would report each refusal. So the system is asked
// only where it can add to the answer.
func initMimeUnix() {}

func TypeByExtension(ext string) string {
	if ext != "" && originalTypeByExtension(ext) == "" {
		systemTypes.Do(addSystemTypes)
	}
	return originalTypeByExtension(ext)
}

func ExtensionsByType(typ string) ([]string, error) {
	once.Do(initMime)
	systemTypes.Do(addSystemTypes)
	return originalExtensionsByType(typ)
}

// addSystemTypes keeps the known types, so that no answer depends on the order of lookups.
func addSystemTypes() {
	known := map[string]string{}
	for ext, typ := range mimeTypes.Range {
		known[ext.(string)] = typ.(string)
	}
	loadMimeFile("/etc/mime.types")
	for ext, typ := range known {
		setExtensionType(ext, typ)
	}
}
