// The settings for the mock providers.
#Mock: {
	// Overrides for all resources of a type, by the name of the type.
	resources?: [string]: #MockOverride
	// Overrides for all data sources of a type.
	data?: [string]: #MockOverride
	// Overrides for all ephemeral resources of a type.
	ephemerals?: [string]: #MockOverride
	// Overrides for all actions of a type.
	actions?: [string]: #MockOverride
	// Overrides by address, which take precedence. `*` stands for any one label or index.
	addresses?: [string]: #MockOverride
	// The results of provider functions, by name. The first entry that matches a call is used.
	functions?: [string]: [...{
		// Without arguments, the entry matches every call.
		arguments?: [...]
		result!: _
	}]
}

#MockOverride: {
	// Values for computed attributes.
	values?: {...}
	// Whether the values are already known in a plan.
	known?: bool
	// The attributes that an imported object has.
	imported?: {...}
	// The attributes whose change replaces the object.
	replaces?: [...string]
	// The attributes that are updated in place. "*" stands for all that `replaces` does not list.
	updates?: [...string]
	// The calls that fail, each with its error message.
	fail?: {
		plan?:   string
		create?: string
		update?: string
		delete?: string
		read?:   string
		import?: string
		open?:   string
		invoke?: string
	}
}
