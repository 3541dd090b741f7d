//! CUE equivalents of HCL's functions, names and meta-arguments.

const FN: &str = "pravo.dev/fn";

const COUNT: &str = "to declare several resources, use a comprehension: `for i in list.Range(0, \
                     2, 1) {\"name\\(i)\": TYPE & {…}}`\nfor a conditional resource: `if wanted \
                     {name: TYPE & {…}}`";

const FOR_EACH: &str = "to declare several resources, use a comprehension: `for key, value in \
                        things {(key): TYPE & {…}}`";

/// Advice for source code that starts with a function call or a selector that exists only in HCL.
pub(super) fn name(source: &str) -> Option<String> {
    let (name, rest) = source.split_at(source.find(['(', '.'])?);
    if rest.starts_with('.') {
        return namespace(name).map(str::to_owned);
    }
    let offered = crate::package::native(FN)?
        .functions
        .iter()
        .find(|one| one.name.eq_ignore_ascii_case(name))
        .map(|one| format!("fn.{}(…)", one.name));
    let (cue, import) = function(name).or_else(|| Some((offered.as_deref()?, FN)))?;
    let import = if import.is_empty() {
        String::new()
    } else {
        format!(", with import \"{import}\"")
    };
    Some(format!(
        "the CUE equivalent of HCL's {name}() is {cue}{import}"
    ))
}

/// Advice for a field that is one of Terraform's meta-arguments.
pub(super) fn meta_argument(name: &str) -> Option<&'static str> {
    Some(match name {
        "count" | "$count" => COUNT,
        "for_each" | "$for_each" => FOR_EACH,
        "dynamic" => "to repeat a block, use a comprehension: `rule: [for x in xs {…}]`",
        "provider" | "$provider" => {
            "to choose a provider instance, select the type from it: `$other.#Resource.TYPE`"
        }
        "create_before_destroy" | "prevent_destroy" | "ignore_changes" => {
            "move this field into `$lifecycle: {…}`"
        }
        _ => return None,
    })
}

/// Advice for one of HCL's prefixes, such as the `var` in `var.name`.
fn namespace(name: &str) -> Option<&'static str> {
    Some(match name {
        "var" => {
            "declare a variable as a field, `name: string @tag(name)`, and refer to it without the \
             `var.` prefix"
        }
        "local" | "module" | "data" => {
            "locals, modules and data sources are ordinary fields, so refer to them without a \
             prefix; if you meant a provider, import its package"
        }
        "count" => COUNT,
        "each" => FOR_EACH,
        _ => return None,
    })
}

/// Returns the equivalent CUE expression and the package that it needs.
fn function(name: &str) -> Option<(&'static str, &'static str)> {
    Some(match name {
        "length" => ("len(x)", ""),
        "join" => ("strings.Join(list, separator)", "strings"),
        "split" => ("strings.Split(text, separator)", "strings"),
        "upper" => ("strings.ToUpper(text)", "strings"),
        "lower" => ("strings.ToLower(text)", "strings"),
        "title" => ("strings.ToTitle(text)", "strings"),
        "replace" => ("strings.Replace(text, old, new, -1)", "strings"),
        "trim" => ("strings.Trim(text, characters)", "strings"),
        "trimspace" => ("strings.TrimSpace(text)", "strings"),
        "trimprefix" => ("strings.TrimPrefix(text, prefix)", "strings"),
        "trimsuffix" => ("strings.TrimSuffix(text, suffix)", "strings"),
        "startswith" => ("strings.HasPrefix(text, prefix)", "strings"),
        "endswith" => ("strings.HasSuffix(text, suffix)", "strings"),
        "tostring" => ("\"text \\(value)\"", ""),
        "tonumber" => ("strconv.ParseFloat(text, 64)", "strconv"),
        "regex" => ("regexp.Find(pattern, text)", "regexp"),
        "concat" => ("list.Concat([a, b])", "list"),
        "contains" => ("list.Contains(xs, x)", "list"),
        "flatten" => ("list.FlattenN(xs, -1)", "list"),
        "range" => ("list.Range(start, limit, step)", "list"),
        "sort" => ("list.SortStrings(xs)", "list"),
        "reverse" => ("list.Reverse(xs)", "list"),
        "min" => ("list.Min([a, b])", "list"),
        "max" => ("list.Max([a, b])", "list"),
        "sum" => ("list.Sum(xs)", "list"),
        "slice" => ("xs[start:end]", ""),
        "toset" | "tolist" | "tomap" => ("the list or struct itself", ""),
        "lookup" => ("*m[key] | default", ""),
        "abs" => ("math.Abs(x)", "math"),
        "ceil" => ("math.Ceil(x)", "math"),
        "floor" => ("math.Floor(x)", "math"),
        "jsonencode" => ("fn.JsonEncode(value)", FN),
        "jsondecode" => ("json.Unmarshal(text)", "encoding/json"),
        "yamlencode" => ("fn.YamlEncode(value)", FN),
        "yamldecode" => ("yaml.Unmarshal(text)", "encoding/yaml"),
        "base64encode" => ("base64.Encode(null, text)", "encoding/base64"),
        "base64decode" => ("base64.Decode(null, text)", "encoding/base64"),
        "basename" => ("path.Base(name)", "path"),
        "dirname" => ("path.Dir(name)", "path"),
        "templatefile" => ("fn.TemplateString(text, values)", FN),
        "cidrsubnet" => ("cidr.Subnet(prefix, newbits, netnum)", "pravo.dev/cidr"),
        "cidrsubnets" => ("cidr.Subnets(prefix, [newbits, …])", "pravo.dev/cidr"),
        "cidrhost" => ("cidr.Host(prefix, hostnum)", "pravo.dev/cidr"),
        "cidrnetmask" => ("cidr.Netmask(prefix)", "pravo.dev/cidr"),
        "file" => (
            "a field `_ @embed(file=NAME,type=text)`, in a file that starts with @extern(embed)",
            "",
        ),
        "sensitive" => ("the attribute @sensitive() after the field", ""),
        _ => return None,
    })
}
