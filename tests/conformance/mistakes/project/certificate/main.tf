variable "names" {
  type = list(string)
}

variable "key" {
  type      = string
  sensitive = true
}

variable "authority" {
  type = string
}

resource "tls_cert_request" "this" {
  private_key_pem = var.key
  dns_names       = var.names
  dynamic "subject" {
    for_each = slice(var.names, 0, 1)
    content {
      common_name   = subject.value
      serial_number = random_id.serial[0].hex
    }
  }
}

resource "random_id" "serial" {
  count       = 2
  byte_length = 8 + count.index
}

resource "tls_locally_signed_cert" "this" {
  cert_request_pem      = tls_cert_request.this.cert_request_pem
  ca_private_key_pem    = var.key
  ca_cert_pem           = var.authority
  validity_period_hours = 12
  allowed_uses          = ["server_auth"]
  lifecycle {
    ignore_changes = [allowed_uses]
    precondition {
      condition     = length(var.names) > 0
      error_message = "A certificate needs a name."
    }
    postcondition {
      condition     = !self.ready_for_renewal
      error_message = "The certificate for ${var.names[0]} is due."
    }
  }
}

output "pem" {
  value = tls_locally_signed_cert.this.cert_pem
}
