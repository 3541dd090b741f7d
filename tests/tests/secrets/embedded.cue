@extern(embed)

package demo

#Hidden: _ @sensitive()

_embedded:       _ @embed(file=lease, type=yaml)
invalidEmbedded: #Hidden & _embedded & int
