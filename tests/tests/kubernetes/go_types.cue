package demo

// Definitions in the form that `cue get go` gives them.
#TypeMeta: {
	kind?:       string @go(Kind)
	apiVersion?: string @go(APIVersion)
}
#Time: _
#ObjectMeta: {
	name?:              string @go(Name)
	creationTimestamp?: #Time  @go(CreationTimestamp)
}
#Secret: {
	#TypeMeta
	metadata?:  #ObjectMeta @go(ObjectMeta)
	immutable?: null | bool @go(Immutable,*bool)
	data?: {[string]: bytes} @go(Data,map[string][]byte)
}

a: $k8s.#Resource.kubernetes_object & {
	manifest: #Secret & {apiVersion: "v1", kind: "Secret", metadata: name: "typed", data: {text: 'hunter', binary: '\xff\x00'}}
}
