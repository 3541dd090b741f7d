"""Terraform projects in the shapes that people write. `matrix.py` measures them.

A shape is the text of the root module and that of `./m`. `local.all` is a map with an entry for each instance of a block.
"""


def call(name: str, arguments: str) -> str:
    return f'module "{name}" {{\nsource = "./m"\nfor_each = local.all\n{arguments}\n}}\n'


def data(name: str, arguments: str) -> str:
    return f'resource "terraform_data" "{name}" {{\n{arguments}\n}}\n'


PROJECT_SHAPES = {
    'tf-shared-input': (
        call('m', 'key = each.key\nall = local.all'),
        'variable "key" {}\nvariable "all" { type = map(object({ name = string, size = optional(number, 1) })) }\n'
        + data('a', 'input = var.all[var.key].name')),
    'tf-splat': (
        data('a', 'count = length(local.all)\ninput = keys(local.all)[count.index]')
        + data('b', 'count = length(local.all)\ninput = element(terraform_data.a[*].id, count.index)'), ''),
    'tf-module-pairs': (
        call('m', 'name = each.key') + call('n', 'name = module.m[each.key].id'),
        'variable "name" {}\noutput "id" { value = terraform_data.b.id }\n'
        + data('a', 'input = var.name') + data('b', 'input = terraform_data.a.id')),
    'tf-depends-on': (
        data('a', 'for_each = local.all') + data('b', 'for_each = local.all')
        + data('c', 'for_each = local.all\ninput = terraform_data.a[each.key].id\ndepends_on = [terraform_data.b]'), ''),
    'tf-two-sources': (
        data('a', 'for_each = local.all') + data('b', 'for_each = local.all')
        + call('m', 'a = terraform_data.a[each.key].id\nb = terraform_data.b[each.key].id'),
        'variable "a" {}\nvariable "b" {}\n' + data('c', 'input = var.a') + data('d', 'input = [var.a, var.b, terraform_data.c.id]')),
}
